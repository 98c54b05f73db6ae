//! Calls a test network's peers over gRPC, with its members' identities.

use crate::collector::TestCollector;
use crate::ledger_copy::LedgerCopy;
use crate::network::Network;
use anyhow::{Context, Result, bail, ensure};
use e2l_client::{ClientOptions, LedgerClient, PeerAddress};
use e2l_event::made_up_id;
use e2l_identity::{ExpectedPeer, Identity, SIGNING_KEY_FILE, client_config, read_signing_key};
use e2l_ledger::proof::{Anchor, FinalHeaderProof};
use e2l_ledger::{Digest, GenesisFile, Header, InForce, Role, SignedVote, SigningKey, Vote};
use e2l_reader::learn_changes;
use e2l_transport::wire;
use futures::TryStreamExt;
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio_rustls::rustls::ClientConfig;

/// The timeout for steps that normally take a second. It allows for a busy machine with two cores.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// The polling interval of [`eventually`].
const TICK: Duration = Duration::from_millis(20);

/// Calls `look` repeatedly until it succeeds, and returns its value.
///
/// # Errors
/// `look` has not succeeded within `max_wait`. The message includes `what` and the last error.
pub async fn eventually<T, F>(what: &str, max_wait: Duration, mut look: impl FnMut() -> F) -> Result<T>
where
    F: Future<Output = Result<T>>,
{
    let began = Instant::now();
    loop {
        match look().await {
            Ok(found) => return Ok(found),
            Err(why) if began.elapsed() > max_wait => {
                bail!("waited {} s for {what}: {why:#}", max_wait.as_secs())
            }
            Err(_) => tokio::time::sleep(TICK).await,
        }
    }
}

/// Loads the keys of a test network's members, and creates clients that authenticate as them. It needs the
/// network's directory to exist.
#[derive(Clone)]
pub struct Members {
    root: PathBuf,
    genesis: Arc<GenesisFile>,
    config: Arc<InForce>,
    /// The configurations whose certificate authorities the clients trust.
    trusted: Arc<Anchor>,
}

impl Members {
    /// Opens the members of a network.
    ///
    /// # Errors
    /// The network's genesis cannot be read.
    pub fn of(network: &Network) -> Result<Self> {
        Self::in_directory(network.root())
    }

    /// Opens the members of the network in the directory `root`.
    ///
    /// # Errors
    /// The network's genesis cannot be read.
    pub fn in_directory(root: PathBuf) -> Result<Self> {
        let genesis: GenesisFile = serde_json::from_slice(&std::fs::read(root.join("genesis.json"))?)?;
        Ok(Self {
            root,
            config: Arc::new(genesis.genesis.in_force()),
            trusted: Arc::new(Anchor::checked(&genesis.genesis)),
            genesis: Arc::new(genesis),
        })
    }

    /// The configuration of the genesis.
    pub fn config(&self) -> &Arc<InForce> {
        &self.config
    }

    /// Returns a new trust anchor for verifying proofs, which knows only the genesis.
    ///
    /// # Panics
    /// Not every actor has approved the genesis.
    pub fn anchor(&self) -> Anchor {
        Anchor::new(&self.genesis).expect("a genesis that holds")
    }

    /// Returns the digest of the genesis, which identifies the network in signed messages.
    pub fn digest(&self) -> Digest {
        self.genesis.genesis.digest()
    }

    /// The header of height 0.
    pub fn genesis_header(&self) -> Header {
        self.genesis.genesis.header()
    }

    /// Directory of a member.
    pub fn home(&self, actor: &str, member: &str) -> PathBuf {
        self.root.join("actors").join(actor).join(member)
    }

    /// Returns the address of an actor's peer in the genesis.
    ///
    /// # Errors
    /// The actor has no peer in the genesis.
    pub fn address(&self, actor: &str) -> Result<String> {
        let known = self.config.actor(actor).and_then(|actor| actor.peer.as_ref());
        let peer = known.with_context(|| format!("actor {actor} has no peer"))?;
        Ok(peer.address.clone())
    }

    /// Loads a member's certificate and key.
    ///
    /// # Errors
    /// The files are missing or invalid.
    pub fn identity(&self, actor: &str, role: Role, name: &str) -> Result<Arc<Identity>> {
        let home = self.home(actor, name);
        let file = |end: &str| home.join(format!("{role}.{end}"));
        Ok(Arc::new(Identity::load(&file("pem"), &file("key"))?))
    }

    /// Loads the key with which an actor's peer signs headers.
    ///
    /// # Errors
    /// The key file cannot be read.
    pub fn signing_key(&self, actor: &str) -> Result<SigningKey> {
        Ok(read_signing_key(
            &self.home(actor, "peer").join(SIGNING_KEY_FILE),
        )?)
    }

    /// Signs any header with the signing keys of these founders, and returns the endorsements as a quorum
    /// certificate.
    ///
    /// # Errors
    /// A key cannot be read.
    pub fn certify(&self, header: &Header, actors: &[&str]) -> Result<FinalHeaderProof> {
        let sign = |actor: &&str| Ok(SignedVote::sign(Vote::of(header), &self.signing_key(actor)?));
        let votes = actors.iter().map(sign).collect::<Result<Vec<_>>>()?;
        Ok(FinalHeaderProof::new(
            header.clone(),
            Vec::new(),
            &self.config,
            votes,
        ))
    }

    /// Returns a TLS configuration that presents `identity` and trusts this network's peers. The identity may
    /// belong to another network.
    ///
    /// # Errors
    /// TLS cannot use the identity.
    pub fn tls(&self, identity: &Identity) -> Result<Arc<ClientConfig>> {
        Ok(client_config(identity, self.trusted.clone(), ExpectedPeer::Any)?)
    }

    /// Fetches configuration changes from an actor's peer. Afterwards, clients trust the certificate
    /// authorities of the new configuration.
    ///
    /// # Errors
    /// The peer does not answer, or its proofs are invalid.
    pub async fn learn(&self, actor: &str) -> Result<()> {
        self.learn_through(&self.reader(actor)?).await
    }

    /// Like [`learn`](Self::learn), but fetches the changes through `client`, which must already be able to
    /// connect.
    ///
    /// # Errors
    /// As [`Members::learn`].
    pub async fn learn_through(&self, client: &LedgerClient) -> Result<()> {
        learn_changes(client, &self.trusted).await?;
        Ok(())
    }

    /// Returns a client that authenticates as `identity`. It asks the peer of `preferred` first, and the
    /// other peers while that one is down.
    ///
    /// # Errors
    /// TLS cannot use the identity.
    pub fn client(&self, identity: &Identity, preferred: &str) -> Result<LedgerClient> {
        let options = ClientOptions {
            submit_timeout: TIMEOUT,
            failover_timeout: TIMEOUT,
            ..ClientOptions::default()
        };
        let peers = PeerAddress::voters(&self.config, Some(preferred));
        Ok(LedgerClient::new(peers, &self.tls(identity)?, options)?)
    }

    /// Returns a client that authenticates as `identity`, and asks only the peer of `actor`.
    ///
    /// # Errors
    /// TLS cannot use the identity.
    pub fn only(&self, identity: &Identity, actor: &str) -> Result<LedgerClient> {
        let client = self.client(identity, actor)?;
        client
            .only(actor)
            .with_context(|| format!("actor {actor} has no peer"))
    }

    /// Returns a client that authenticates as the actor's reader (role `client`), and asks only that actor's
    /// peer.
    ///
    /// # Errors
    /// The reader's identity cannot be read.
    pub fn reader(&self, actor: &str) -> Result<LedgerClient> {
        self.only(&*self.identity(actor, Role::Client, "client")?, actor)
    }

    /// Returns a simulated collector with the identity of the provider's `collector-NUMBER`, which must not
    /// have submitted before. It submits to the peer of `preferred`, and to the other peers while that one is
    /// down.
    ///
    /// # Errors
    /// The collector's identity cannot be read.
    pub fn collector(&self, number: usize, preferred: &str) -> Result<TestCollector> {
        let identity = self.identity("provider", Role::Collector, &format!("collector-{number}"))?;
        let client = self.client(&identity, preferred)?;
        Ok(TestCollector::new(identity, client, self.digest()))
    }

    /// Waits until the peers of `actors` are idle at one common height of at least `height`: every executed
    /// block is final, and no envelope is waiting. Returns the common height. Nothing may be submitted
    /// meanwhile.
    ///
    /// # Errors
    /// The peers do not get there in time.
    pub async fn settled(&self, actors: &[&str], height: u64) -> Result<u64> {
        let readers: Vec<_> = actors
            .iter()
            .map(|actor| self.reader(actor))
            .collect::<Result<_>>()?;
        eventually("all peers at one height", TIMEOUT, || async {
            let mut found = Vec::new();
            for reader in &readers {
                let status = reader.status().await?;
                found.push((status.applied_height, status.final_height, status.pool_envelopes));
            }
            let newest = found
                .iter()
                .map(|(applied, ..)| *applied)
                .max()
                .unwrap_or_default();
            ensure!(
                newest >= height && found.iter().all(|found| *found == (newest, newest, 0)),
                "at least {height} is expected, and (executed, final, waiting) are {found:?}"
            );
            Ok(newest)
        })
        .await
    }

    /// Waits until the peers of `actors` are [`settled`](Self::settled), and checks that they have identical
    /// blocks and state roots, and no alarms. Returns the ledger.
    ///
    /// # Errors
    /// A check fails. The message names the peer and the difference.
    pub async fn same_ledgers(&self, actors: &[&str], height: u64) -> Result<LedgerCopy> {
        let height = self.settled(actors, height).await?;
        let genesis = self.genesis.genesis.header().digest();
        let mut first: Option<LedgerCopy> = None;
        for actor in actors {
            let reader = self.reader(actor)?;
            let copy = LedgerCopy::read(&reader, genesis, height).await?;
            let status = reader.status().await?;
            // Ignore alarms about evidence against a member or about an absent peer: they do not indicate a
            // wrong ledger.
            let alarms: Vec<_> = status
                .alarms
                .iter()
                .filter(|alarm| {
                    !alarm.message.contains("e2l status evidence") && !alarm.message.contains("is away")
                })
                .collect();
            ensure!(alarms.is_empty(), "{actor} alarms: {alarms:?}");
            let root = copy.state_root().map(|root| root.0.to_vec());
            ensure!(
                root.is_none_or(|root| status.state_root == root),
                "{actor}'s status shows another state root than its last block"
            );
            let expected = first.get_or_insert_with(|| copy.clone());
            for (height, (a, b)) in (1..).zip(expected.encoded.iter().zip(&copy.encoded)) {
                ensure!(a == b, "block {height} of {actor} is not that of {}", actors[0]);
            }
        }
        first.context("no actor was named")
    }

    /// Returns all events that an actor's peer serves.
    ///
    /// # Errors
    /// The peer does not answer.
    pub async fn events(&self, actor: &str) -> Result<Vec<wire::LedgerEvent>> {
        let replies = self.reader(actor)?.events(wire::EventsRequest::default()).await?;
        let replies: Vec<wire::EventsReply> = replies.try_collect().await?;
        Ok(replies.into_iter().flat_map(|reply| reply.events).collect())
    }

    /// Queries `getHistory` at an actor's peer for the events that the provider's `collector-NUMBER` has
    /// recorded of a container. `container` is the name passed to [`crate::event`].
    ///
    /// # Errors
    /// The peer does not answer.
    pub async fn history(&self, actor: &str, container: &str, number: usize) -> Result<serde_json::Value> {
        let argument = serde_json::to_vec(&serde_json::json!({
            "id": made_up_id(container),
            "collector": format!("provider/collector-{number}"),
            "limit": 1000,
        }))?;
        let reader = self.reader(actor)?;
        let reply = reader.query("eventdb", "getHistory", argument.into()).await?;
        Ok(serde_json::from_slice(&reply.output)?)
    }
}
