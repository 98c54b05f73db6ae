//! A simulated collector that a test controls directly.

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

/// Signs batches with a collector's identity, and links each batch to the previous one. Unlike a real
/// collector, it has no spool and never resends a batch by itself.
#[derive(Clone)]
pub struct TestCollector {
    /// The collector's certificate and key.
    pub identity: Arc<Identity>,
    /// A client that authenticates as this collector.
    pub client: LedgerClient,
    network: Digest,
    incarnation: u64,
    sequence: u64,
    previous: Digest,
    events: u64,
}

impl TestCollector {
    /// Creates a collector that has submitted nothing yet.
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

    /// Issues a new collector certificate of `actor`, and returns a collector that submits only to that
    /// actor's peer.
    ///
    /// # Errors
    /// The certificate cannot be issued.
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

    /// Makes this collector continue after its last batch on the ledger.
    ///
    /// # Errors
    /// No peer reports the last batch.
    pub async fn resumed(mut self) -> Result<Self> {
        let head = self.client.sender_head(None).await?;
        if head.incarnation > 0 {
            (self.incarnation, self.sequence) = (head.incarnation, head.sequence);
            self.previous = Digest(head.digest.as_ref().try_into()?);
        }
        Ok(self)
    }

    /// Returns the member that the collector's certificate names.
    pub fn member(&self) -> Member {
        self.identity.certificate().member().clone()
    }

    /// Gives `event` the next sequence number, and wraps it in a `createEvent` call to the events contract.
    pub fn create_event(&mut self, event: Event) -> Call {
        self.create_event_with("eventdb", event)
    }

    /// Like [`create_event`](Self::create_event), but calls the contract `chaincode`.
    pub fn create_event_with(&mut self, chaincode: &str, mut event: Event) -> Call {
        self.events += 1;
        event.sequence = self.events;
        Call {
            chaincode: chaincode.to_owned(),
            function: "createEvent".to_owned(),
            argument: event.encode(),
        }
    }

    /// Returns the header for the next batch. The batch number does not advance until
    /// [`TestCollector::advance`] is called.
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

    /// Signs a batch without checking that `header` matches `calls`.
    pub fn sign(&self, header: BatchHeader, calls: Vec<Call>) -> SignedBatch {
        SignedBatch::sign(header, calls, &*self.identity)
    }

    /// Makes the next batch follow the batch with this header.
    pub fn advance(&mut self, header: &BatchHeader) {
        self.incarnation = header.incarnation;
        self.sequence = header.sequence;
        self.previous = header.digest();
    }

    /// Signs `calls` as the next batch, and advances the batch number.
    pub fn batch_of(&mut self, calls: Vec<Call>) -> SignedBatch {
        let header = self.header(&calls);
        self.advance(&header);
        self.sign(header, calls)
    }

    /// Signs `events` as the next batch, and advances the batch number.
    pub fn batch(&mut self, events: Vec<Event>) -> SignedBatch {
        let calls = events.into_iter().map(|event| self.create_event(event)).collect();
        self.batch_of(calls)
    }

    /// Encodes a batch as the envelope that is submitted to a peer.
    pub fn encode(batch: SignedBatch) -> Bytes {
        Envelope::Batch(batch).encode().into()
    }

    /// Submits `events` as the next batch, and waits until the batch is final.
    ///
    /// # Errors
    /// The batch is refused, or its outcome is unknown.
    pub async fn submit(&mut self, events: Vec<Event>) -> Result<wire::Final, ClientError> {
        self.submit_to("eventdb", events).await
    }

    /// Like [`submit`](Self::submit), but calls the contract `chaincode`.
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

/// Submits an event to the contract `chaincode` as the provider's `collector-NUMBER`, and waits until the
/// event is final. Nothing else may use that collector's identity meanwhile.
///
/// # Panics
/// A peer refuses the batch, or the contract rejects the event.
pub fn record(network: &Network, number: usize, chaincode: &str, event: Event) {
    let members = Members::of(network).expect("its members");
    let submit = async {
        let mut collector = members.collector(number, "provider")?.resumed().await?;
        let done = collector.submit_to(chaincode, vec![event]).await?;
        ensure!(done.codes.as_ref() == [0], "it has the codes {:?}", done.codes);
        anyhow::Ok(())
    };
    // Use a separate thread, because `block_on` panics if the caller is already inside a Tokio runtime.
    let recorded = std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            let runtime = tokio::runtime::Runtime::new().expect("a runtime");
            runtime.block_on(submit)
        });
        thread.join().expect("it ends")
    });
    recorded.unwrap_or_else(|error| panic!("an event is not recorded: {error:#}"));
}
