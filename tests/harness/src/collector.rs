//! A collector that the test speaks for.

use crate::events::now_nano;
use crate::members::Members;
use crate::network::Network;
use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use e2l_client::LedgerClient;
use e2l_event::Event;
use e2l_identity::Identity;
use e2l_ledger::{BatchHeader, Call, Canonical, Digest, Envelope, Member, SignedBatch, Signer};
use e2l_transport::{ClientError, wire};
use std::sync::Arc;

/// Signs batches with a collector's identity, and keeps their chain. Does nothing on its own: no spool, no
/// repetition.
#[derive(Clone)]
pub struct TestCollector {
    /// Its identity.
    pub identity: Arc<Identity>,
    /// A client in its name.
    pub client: LedgerClient,
    network: Digest,
    incarnation: u64,
    sequence: u64,
    previous: Digest,
    events: u64,
}

impl TestCollector {
    /// One that has submitted nothing yet.
    pub fn new(identity: Arc<Identity>, client: LedgerClient, network: Digest) -> Self {
        Self {
            identity,
            client,
            network,
            incarnation: 1,
            sequence: 0,
            previous: Digest::ZERO,
            events: 0,
        }
    }

    /// A new one, whose certificate its actor issues. It speaks to that actor's peer alone.
    ///
    /// # Errors
    /// It cannot be issued.
    pub fn issued(network: &Network, members: &Members, actor: &str, name: &str) -> Result<Self> {
        let home = network.root().join(format!("{name}-{actor}"));
        let out = home.to_str().context("a path in UTF-8")?;
        let issue = [
            "network",
            "cert",
            "issue",
            "--role",
            "collector",
            "--name",
            name,
            "--out",
            out,
        ];
        let made = network.e2l(actor, &issue);
        ensure!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
        let identity = Identity::load(&home.join("collector.pem"), &home.join("collector.key"))?;
        let client = members.only(&identity, actor)?;
        Ok(Self::new(Arc::new(identity), client, members.digest()))
    }

    /// The same, going on where the ledger has it.
    ///
    /// # Errors
    /// No peer says where that is.
    pub async fn resumed(mut self) -> Result<Self> {
        let head = self.client.sender_head(None).await?;
        if head.incarnation > 0 {
            (self.incarnation, self.sequence) = (head.incarnation, head.sequence);
            self.previous = Digest(head.digest.as_ref().try_into()?);
        }
        Ok(self)
    }

    /// Who it is.
    pub fn member(&self) -> Member {
        self.identity.certificate().member().clone()
    }

    /// A call of `createEvent`; numbers the event.
    pub fn create_event(&mut self, event: Event) -> Call {
        self.create_event_with("eventdb", event)
    }

    /// The same of another chaincode.
    pub fn create_event_with(&mut self, chaincode: &str, mut event: Event) -> Call {
        self.events += 1;
        event.sequence = self.events;
        Call {
            chaincode: chaincode.to_owned(),
            function: "createEvent".to_owned(),
            argument: event.encode(),
        }
    }

    /// The header of its next batch. The collector stands where it stood: see [`TestCollector::advance`].
    pub fn header(&self, calls: &[Call]) -> BatchHeader {
        BatchHeader {
            network: self.network,
            sender: self.member(),
            incarnation: self.incarnation,
            sequence: self.sequence + 1,
            previous: self.previous,
            created_nano: now_nano(),
            count: u32::try_from(calls.len()).expect("a batch of a test is small"),
            calls_root: SignedBatch::calls_root(calls),
            component: None,
            executable: Digest::ZERO,
        }
    }

    /// Signs whatever it is given.
    pub fn sign(&self, header: BatchHeader, calls: Vec<Call>) -> SignedBatch {
        SignedBatch::sign(header, calls, &*self.identity)
    }

    /// Goes on after a batch.
    pub fn advance(&mut self, header: &BatchHeader) {
        self.incarnation = header.incarnation;
        self.sequence = header.sequence;
        self.previous = header.digest();
    }

    /// The next batch over calls; the one after will follow it.
    pub fn batch_of(&mut self, calls: Vec<Call>) -> SignedBatch {
        let header = self.header(&calls);
        self.advance(&header);
        self.sign(header, calls)
    }

    /// The next batch over events.
    pub fn batch(&mut self, events: Vec<Event>) -> SignedBatch {
        let calls = events.into_iter().map(|event| self.create_event(event)).collect();
        self.batch_of(calls)
    }

    /// Canonical bytes of a batch, as they are submitted.
    pub fn encode(batch: SignedBatch) -> Bytes {
        Envelope::Batch(batch).encode().into()
    }

    /// Submits the next batch over events and waits until it is final.
    ///
    /// # Errors
    /// It is refused, or its outcome is unknown.
    pub async fn submit(&mut self, events: Vec<Event>) -> Result<wire::Final, ClientError> {
        self.submit_to("eventdb", events).await
    }

    /// The same to another chaincode.
    ///
    /// # Errors
    /// As [`TestCollector::submit`].
    pub async fn submit_to(
        &mut self,
        chaincode: &str,
        events: Vec<Event>,
    ) -> Result<wire::Final, ClientError> {
        let calls = events.into_iter();
        let calls = calls
            .map(|event| self.create_event_with(chaincode, event))
            .collect();
        let batch = self.batch_of(calls);
        self.client.submit(Self::encode(batch)).await
    }
}

/// Records an event with a chaincode, as the provider's collector of this number, which nobody else may be meanwhile. Waits until
/// it is final.
///
/// # Panics
/// It is refused, or rejected by the contract.
pub fn record(network: &Network, number: usize, chaincode: &str, event: Event) {
    let members = Members::of(network).expect("its members");
    let submit = async {
        let mut collector = members.collector(number, "provider")?.resumed().await?;
        let done = collector.submit_to(chaincode, vec![event]).await?;
        ensure!(done.codes.as_ref() == [0], "it has the codes {:?}", done.codes);
        anyhow::Ok(())
    };
    // Also where the caller is in a runtime of its own.
    let recorded = std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            let runtime = tokio::runtime::Runtime::new().expect("a runtime");
            runtime.block_on(submit)
        });
        thread.join().expect("it ends")
    });
    recorded.unwrap_or_else(|error| panic!("an event is not recorded: {error:#}"));
}
