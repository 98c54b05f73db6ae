//! A simulated collector, of which many run in one process. It has its own certificate, connection and chain
//! of signed batches. It has no spool, because the scenario measures connections and not durability.

use crate::stage::network::actor_of;
use crate::stage::signed_chain::SignedChain;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::unix_now_nano;
use e2l_client::{ClientOptions, LedgerClient, Outcome, PeerAddress, SubmitStream};
use e2l_devnet::NetworkDir;
use e2l_identity::{ExpectedPeer, StaticTrust, client_config};
use e2l_ledger::event::{Event, EventKind, Observation};
use rand::Rng;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Longest time to bring one batch to the ledger.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The pause before a refused or unanswered batch is sent again.
const AGAIN: Duration = Duration::from_millis(200);
/// A stream that does not answer for so long is opened again.
const SILENCE: Duration = Duration::from_secs(10);

/// A simulated collector with its own connection.
pub struct SimulatedCollector {
    chain: SignedChain,
    client: LedgerClient,
    stream: Option<SubmitStream>,
    container: String,
}

impl SimulatedCollector {
    /// Creates collector `index` of the network, without connecting.
    ///
    /// # Errors
    /// The collector's certificate or key cannot be loaded.
    pub fn open(network: &NetworkDir, index: u32) -> CliResult<Self> {
        let chain = SignedChain::of(network, index)?;
        Ok(Self {
            client: client_of(network, index, &chain)?,
            chain,
            stream: None,
            container: hex_id(),
        })
    }

    /// Opens the submission stream.
    ///
    /// # Errors
    /// No peer accepts the stream.
    pub async fn connect(&mut self) -> CliResult<()> {
        self.stream = Some(self.client.submit_stream(2).await?);
        Ok(())
    }

    /// Submits one event, and waits until it is final.
    ///
    /// # Errors
    /// The event is not final after a minute of retries.
    pub async fn submit(&mut self, time_nano: i64) -> CliResult<()> {
        let event = self.event(time_nano, unix_now_nano());
        let envelope = self.chain.next(vec![event]);
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let failed = match self.try_submit(&envelope).await {
                Ok(()) => return Ok(()),
                Err(error) => error,
            };
            self.stream = None;
            if Instant::now() > deadline {
                return Err(failed);
            }
            // Resending is safe: the ledger takes a batch only once.
            sleep(AGAIN).await;
        }
    }

    async fn try_submit(&mut self, envelope: &[u8]) -> CliResult<()> {
        if self.stream.is_none() {
            self.connect().await?;
        }
        let silent = || CliError::refused("no answer", "see the peers' logs");
        let stream = self.stream.as_mut().ok_or_else(silent)?;
        stream
            .send(self.chain.sequence(), envelope.to_vec().into())
            .await?;
        let answer = timeout(SILENCE, stream.recv()).await.map_err(|_| silent())??;
        match answer.ok_or_else(silent)?.1 {
            Outcome::Final(_) => Ok(()),
            Outcome::Refusal(refusal) => Err(e2l_transport::ClientError::refused(&refusal).into()),
        }
    }

    /// Returns an event of about 600 bytes.
    fn event(&self, time_nano: i64, received_nano: i64) -> Event {
        let name = format!("shop_api.1.{}", &self.container[..25]);
        let attributes = [
            ("com.docker.swarm.node.id", self.container[8..33].to_owned()),
            ("com.docker.swarm.service.id", self.container[16..41].to_owned()),
            ("com.docker.swarm.service.name", "shop_api".to_owned()),
            ("com.docker.swarm.task.id", self.container[..25].to_owned()),
            ("com.docker.swarm.task.name", name.clone()),
            ("image", format!("nginx:1.27@sha256:{}", self.container)),
            ("name", name),
            ("synthetic", "true".to_owned()),
        ];
        let attributes: BTreeMap<String, String> = attributes
            .into_iter()
            .map(|(key, value)| (key.to_owned(), value))
            .collect();
        Event {
            kind: EventKind::Container,
            action: if self.chain.sequence().is_multiple_of(2) {
                "start"
            } else {
                "die"
            }
            .to_owned(),
            actor_id: self.container.clone(),
            attributes,
            scope: "local".to_owned(),
            time: time_nano / 1_000_000_000,
            time_nano,
            received_nano,
            sequence: 0,
            observation: Observation::Observed,
            facts: None,
        }
    }
}

/// Returns a client with a collector's identity, which prefers its actor's peer.
pub fn client_of(network: &NetworkDir, index: u32, chain: &SignedChain) -> CliResult<LedgerClient> {
    let genesis = &network.genesis().genesis;
    let trust = Arc::new(StaticTrust(Arc::new(genesis.in_force())));
    let tls = client_config(chain.identity(), trust, ExpectedPeer::Any).map_err(|error| {
        CliError::usage(
            format!("collector {} cannot be used: {error}", index + 1),
            "run it again",
        )
    })?;
    let peers = PeerAddress::voters(&genesis.config, Some(actor_of(index)));
    Ok(LedgerClient::new(peers, &tls, ClientOptions::default())?)
}

fn hex_id() -> String {
    let mut bytes = [0; 32];
    rand::rng().fill_bytes(&mut bytes);
    hex::encode(bytes)
}
