//! The connection to one other actor's peer.

use super::downloads::{DownloadProgress, Downloads};
use crate::base::{Connection, Platform};
use bytes::Bytes;
use e2l_ledger::{ActorConfig, PeerConfig, StateKey};
use e2l_transport::wire::ledger_client::LedgerClient;
use e2l_transport::wire::peering_client::PeeringClient;
use e2l_transport::wire::submit_reply::Outcome;
use e2l_transport::wire::{
    AnnounceReply, AnnounceRequest, ConfigChangesRequest, FetchBlocksRequest, FetchLogReply, FetchLogRequest,
    ForwardReply, ForwardRequest, GetBlockReply, RaftReply, RaftRequest, SubmitRequest,
};
use e2l_transport::{MAX_MESSAGE_BYTES, Target, Threads};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// A fetch fails if no data arrives for this long. If a block takes longer than this, another peer is asked
/// too.
pub const BLOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for a reply that needs no disk access.
const CALL_TIMEOUT: Duration = Duration::from_secs(2);
/// Bandwidth of the slowest supported link, in bytes per second.
const SLOWEST_LINE: usize = 32 << 10;
/// Longest time that a reply other than a block may take to arrive.
const LONG_ANSWER: Duration = Duration::from_secs(30);
/// After a peer was slow, it is asked last for this long.
const SLOW_FOR: Duration = Duration::from_secs(600);
/// Raft messages up to this many bytes use the connection for urgent messages.
const SMALL_MESSAGE: usize = 16 << 10;
/// Largest reply to an announcement, in bytes. It holds two votes.
const MAX_SHORT_ANSWER: usize = 64 << 10;

/// Longest wait for a submitted envelope to become final.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);

/// Pause between two attempts to reconnect with a new certificate.
const RENEWAL_PAUSE: Duration = Duration::from_millis(250);
/// Longest time for one attempt to reconnect, including the handshakes.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the timeout for a message of `bytes` bytes, if `sharing` peers may each send such a message over
/// the same network link at once. If the senders gave up too early and resent, the link would stay saturated
/// for ever.
fn answer_timeout(bytes: usize, sharing: usize) -> Duration {
    CALL_TIMEOUT + Duration::from_millis((bytes * sharing / (SLOWEST_LINE / 1000)) as u64)
}

/// The kind of data that [`Link::fetch`] asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fetch {
    /// Final blocks with their proofs.
    Blocks,
    /// All executed blocks. Those that are not final come without a proof.
    Executed,
    /// Only the proofs of final blocks.
    Proofs,
}

/// The two connections to one peer. On a slow link, sending a block or a contract takes seconds. Elections,
/// heartbeats and votes must not queue behind that, so they have their own connection.
#[derive(Clone)]
pub struct Connections {
    /// The connection for small, urgent messages.
    quick: Connection,
    /// The connection for everything else.
    bulk: Connection,
}

impl Connections {
    fn to(platform: &dyn Platform, quick: &Target, bulk: &Target) -> Self {
        Self {
            quick: platform.connect(quick),
            bulk: platform.connect(bulk),
        }
    }
}

/// The connections to another actor's peer, and the calls to it.
pub struct Link {
    /// The other actor's name.
    pub actor: String,
    /// The other peer's entry in the configuration.
    pub peer: PeerConfig,
    platform: Arc<dyn Platform>,
    target: Target,
    /// The target of the connection for large messages.
    bulk: Target,
    /// The downloads of all links.
    downloads: Arc<Downloads>,
    connections: watch::Sender<Connections>,
    /// Notified when this peer has a new certificate.
    renewal: Notify,
    /// When the other peer last let a download time out.
    slow: Mutex<Option<Instant>>,
    /// The thread that drives both connections. If links shared a thread, one peer could keep it so busy that
    /// the other peers' replies are not read.
    _thread: Threads,
}

impl Link {
    /// Creates a link to an actor's peer, which connects on first use.
    ///
    /// # Errors
    /// The link's thread cannot be spawned.
    pub fn to(
        actor: &ActorConfig,
        peer: &PeerConfig,
        target: Target,
        downloads: Arc<Downloads>,
        platform: Arc<dyn Platform>,
    ) -> std::io::Result<Self> {
        let thread = Threads::one("ask")?;
        let target = target.running_on(&thread);
        let bulk = target.clone().for_large_messages();
        downloads.add(&actor.name, &bulk);
        Ok(Self {
            actor: actor.name.clone(),
            peer: peer.clone(),
            connections: watch::Sender::new(Connections::to(&*platform, &target, &bulk)),
            platform,
            target,
            bulk,
            downloads,
            renewal: Notify::new(),
            slow: Mutex::default(),
            _thread: thread,
        })
    }

    /// Returns whether this link leads to `peer` of `actor`.
    pub fn is_to(&self, actor: &ActorConfig, peer: &PeerConfig) -> bool {
        self.actor == actor.name && self.peer == *peer
    }

    /// Returns whether the other peer has recently let a download time out.
    pub fn is_slow(&self) -> bool {
        self.slow.lock().is_some_and(|at| at.elapsed() < SLOW_FOR)
    }

    /// Returns the other peer's address and TLS settings.
    pub fn target(&self) -> &Target {
        &self.target
    }

    /// Returns whether the other peer's certificate was refused at the last connection attempt.
    pub fn is_untrusted(&self) -> bool {
        self.target.is_untrusted()
    }

    /// Subscribes to the connections, which are replaced when this peer's certificate is renewed.
    pub fn connection(&self) -> watch::Receiver<Connections> {
        self.connections.subscribe()
    }

    /// Asks [`keep_renewed`](Self::keep_renewed) to open new connections, which present this peer's new
    /// certificate.
    pub fn renew(&self) {
        self.renewal.notify_one();
    }

    /// Switches to new connections after each [`renew`](Self::renew), as soon as the other peer accepts them.
    /// Never returns.
    ///
    /// The other peer may first have to execute the block that makes it trust the new certificate. Running
    /// calls finish on the old connections.
    pub async fn keep_renewed(self: Arc<Self>) {
        loop {
            self.renewal.notified().await;
            while let Err(status) = self.reconnect().await {
                tracing::debug!(peer = %self.actor, status = %status.message(), "no new connection yet");
                tokio::time::sleep(RENEWAL_PAUSE).await;
            }
        }
    }

    async fn reconnect(&self) -> Result<(), Status> {
        let connections = Connections::to(&*self.platform, &self.target, &self.bulk);
        let nothing = tokio_stream::empty::<AnnounceRequest>();
        within(RENEWAL_TIMEOUT, peering(&connections.quick).announce(nothing)).await?;
        self.connections.send_replace(connections);
        Ok(())
    }

    fn quick(&self) -> PeeringClient<Connection> {
        peering(&self.connections.borrow().quick)
    }

    fn bulk(&self) -> PeeringClient<Connection> {
        peering(&self.connections.borrow().bulk)
    }

    /// Returns a client for the `Ledger` service, which all members use.
    fn ledger(&self) -> LedgerClient<Connection> {
        LedgerClient::new(self.connections.borrow().bulk.clone()).max_decoding_message_size(MAX_MESSAGE_BYTES)
    }
}

fn peering(channel: &Connection) -> PeeringClient<Connection> {
    PeeringClient::new(channel.clone())
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}

impl Link {
    /// Opens an `Announce` stream.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the call.
    pub async fn announcements(&self) -> Result<Announcements, Status> {
        let (requests, sent) = mpsc::channel(1);
        let mut stub = self.quick().max_decoding_message_size(MAX_SHORT_ANSWER);
        let replies = within(CALL_TIMEOUT, stub.announce(ReceiverStream::new(sent))).await?;
        Ok(Announcements { requests, replies })
    }

    /// Sends a Raft message, and waits at most `limit` for the reply.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the call.
    pub async fn raft(&self, request: RaftRequest, limit: Duration) -> Result<RaftReply, Status> {
        let mut stub = if request.body.len() <= SMALL_MESSAGE {
            self.quick()
        } else {
            self.bulk()
        };
        within(limit, stub.raft(request)).await
    }

    /// Forwards envelopes to the leader. `sharing` is the number of peers that may share the leader's
    /// bandwidth.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the call.
    pub async fn forward(&self, request: ForwardRequest, sharing: usize) -> Result<ForwardReply, Status> {
        let bytes: usize = request
            .envelopes
            .iter()
            .map(|one| one.packed.len() + one.certificate.len())
            .sum();
        within(answer_timeout(bytes, sharing), self.bulk().forward(request)).await
    }

    /// Requests at most `limit` blocks, or their proofs.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the call.
    pub async fn fetch(
        &self,
        what: Fetch,
        from_height: u64,
        limit: u32,
    ) -> Result<Streaming<GetBlockReply>, Status> {
        let request = FetchBlocksRequest {
            from_height,
            limit,
            proofs_only: what == Fetch::Proofs,
            unfinal: what == Fetch::Executed,
        };
        // Allow a long wait: the reply may queue behind data that the other peer has already sent for an
        // abandoned request.
        self.long_answer(self.bulk().fetch_blocks(request)).await
    }

    /// Returns the next block of a stream, or `None` at its end. Keeps waiting for a large block while data
    /// arrives, so a caller in a hurry should ask another peer too.
    ///
    /// # Errors
    /// Almost nothing arrives within `limit`, or the other peer fails.
    pub async fn next_block(
        &self,
        blocks: &mut Streaming<GetBlockReply>,
        limit: Duration,
    ) -> Result<Option<GetBlockReply>, String> {
        let block = self
            .download(limit, answer_timeout(MAX_MESSAGE_BYTES, 1), blocks.message())
            .await?;
        block.map_err(|status| status.message().to_owned())
    }

    /// Waits for a reply that may be slow: either a third actor can make it large, or it queues behind such a
    /// reply.
    async fn long_answer<T>(
        &self,
        call: impl Future<Output = Result<tonic::Response<T>, Status>>,
    ) -> Result<T, Status> {
        let answer = self.download(CALL_TIMEOUT, LONG_ANSWER, call).await;
        Ok(answer.map_err(Status::deadline_exceeded)??.into_inner())
    }

    /// Waits up to `first` for `answer`. After that, keeps waiting as long as data arrives, but at most about
    /// `further` longer.
    async fn download<T>(
        &self,
        first: Duration,
        further: Duration,
        answer: impl Future<Output = T>,
    ) -> Result<T, String> {
        let _awaited = self.downloads.begin(&self.actor);
        let (latest, mut arrival) = (Instant::now() + first + further, DownloadProgress::default());
        let (mut wait, period) = (first, first.min(BLOCK_TIMEOUT));
        tokio::pin!(answer);
        loop {
            let (own, all) = (self.bulk.received(), self.downloads.received());
            match tokio::time::timeout(wait, &mut answer).await {
                Ok(answer) => return Ok(answer),
                Err(_) => *self.slow.lock() = Some(Instant::now()),
            }
            let own = self.bulk.received().saturating_sub(own);
            let all = self.downloads.received().saturating_sub(all);
            if !arrival.is_progressing(own, all, period) || Instant::now() >= latest {
                return Err(format!("it has sent {own} bytes in {} s", wait.as_secs()));
            }
            wait = period;
        }
    }

    /// Submits an envelope, and waits until the other peer reports it as final.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the envelope.
    pub async fn submit(&self, envelope: Bytes) -> Result<(), Status> {
        let request = SubmitRequest {
            tag: 1,
            envelope,
            ..SubmitRequest::default()
        };
        let requests = tokio_stream::once(request);
        let mut replies = within(CALL_TIMEOUT, self.ledger().submit(requests)).await?;
        let reply = next_within(&mut replies, SETTLE_TIMEOUT).await;
        match reply
            .map_err(Status::unavailable)?
            .and_then(|reply| reply.outcome)
        {
            Some(Outcome::Final(_)) => Ok(()),
            Some(Outcome::Refusal(refused)) => Err(Status::failed_precondition(refused.message)),
            None => Err(Status::unavailable("it gives no answer")),
        }
    }

    /// Checks that the other peer can call this peer, which is about to become a voter. This opens an empty
    /// `Submit` stream, because a peer calls a future voter back at the start of each `Submit`.
    ///
    /// # Errors
    /// The other peer cannot call this one, or does not answer.
    pub async fn calls_back(&self) -> Result<(), String> {
        let opened = within(
            CALL_TIMEOUT,
            self.ledger().submit(tokio_stream::empty::<SubmitRequest>()),
        )
        .await;
        let mut replies = opened.map_err(|status| status.message().to_owned())?;
        next_within(&mut replies, SETTLE_TIMEOUT).await.map(drop)
    }

    /// Requests the next configuration changes after the height `after`, or in epochs after `epoch`.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the call.
    pub async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, Status> {
        let mut stub = self.ledger();
        Ok(self
            .long_answer(stub.config_changes(ConfigChangesRequest { after, epoch }))
            .await?
            .changes)
    }

    /// Requests up to `limit` entries of a contract's log, as references to values in blocks, starting at
    /// position `from`.
    ///
    /// # Errors
    /// The other peer is unreachable, or refuses the call.
    pub async fn fetch_log(&self, log: &StateKey, from: u64, limit: u32) -> Result<FetchLogReply, Status> {
        let log = log.as_bytes().to_vec().into();
        let request = FetchLogRequest { log, from, limit };
        self.long_answer(self.bulk().fetch_log(request)).await
    }
}

/// An open `Announce` stream to one peer, with one reply for each message.
pub struct Announcements {
    requests: mpsc::Sender<AnnounceRequest>,
    replies: Streaming<AnnounceReply>,
}

impl Announcements {
    /// Sends an announcement, and waits for its reply. `sharing` is the number of peers that may share the
    /// receiver's bandwidth. After an error the stream is unusable.
    ///
    /// # Errors
    /// The connection is lost, or the other peer refuses the message.
    pub async fn announce(
        &mut self,
        request: AnnounceRequest,
        sharing: usize,
    ) -> Result<AnnounceReply, Status> {
        let signed = request.evidence.iter().chain(&request.votes);
        let limit = answer_timeout(signed.map(Bytes::len).sum(), sharing);
        let answer = async {
            // If sending fails, the reply stream gives the reason.
            let _ = self.requests.send(request).await;
            let reply = self.replies.message().await?;
            reply.ok_or_else(|| Status::unavailable("the other peer has closed the stream"))
        };
        tokio::time::timeout(limit, answer)
            .await
            .unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer in time")))
    }
}

/// Returns the next message of a stream, or `None` at its end.
///
/// # Errors
/// No message arrives within `limit`, or the other peer fails.
async fn next_within<T>(stream: &mut Streaming<T>, limit: Duration) -> Result<Option<T>, String> {
    match tokio::time::timeout(limit, stream.message()).await {
        Ok(Ok(message)) => Ok(message),
        Ok(Err(status)) => Err(status.message().to_owned()),
        Err(_) => Err(format!("it sends nothing for {} s", limit.as_secs())),
    }
}

async fn within<T>(
    limit: Duration,
    call: impl Future<Output = Result<tonic::Response<T>, Status>>,
) -> Result<T, Status> {
    match tokio::time::timeout(limit, call).await {
        Ok(answer) => answer.map(tonic::Response::into_inner),
        Err(_) => Err(Status::deadline_exceeded("no answer in time")),
    }
}
