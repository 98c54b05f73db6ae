//! The connection to one other actor's peer.

use super::downloads::{Arrival, Downloads};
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

/// A fetch fails if no data arrives for this long. If a block takes longer than this, another peer is asked too.
pub const BLOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for an answer that needs no disk.
const CALL_TIMEOUT: Duration = Duration::from_secs(2);
/// Bytes a second of the slowest line that is waited for.
const SLOWEST_LINE: usize = 32 << 10;
/// Longest time that an answer other than a block may take to arrive.
const LONG_ANSWER: Duration = Duration::from_secs(30);
/// How long a peer that was slow is asked last.
const SLOW_FOR: Duration = Duration::from_secs(600);
/// Messages between Raft nodes up to this size go with those that must not wait.
const SMALL_MESSAGE: usize = 16 << 10;
/// Longest answer to an announcement, bytes. It holds two votes.
const MAX_SHORT_ANSWER: usize = 64 << 10;

/// Longest wait until what was submitted is final.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(10);

/// Pause between two attempts to move to new connections.
const RENEWAL_PAUSE: Duration = Duration::from_millis(250);
/// Longest time of one such attempt. It includes the handshakes.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest wait for the answer to a message of so many bytes. `sharing` peers may send such a message over the same line. If they
/// gave up too early and sent it again, the line would stay full for ever.
fn answer_timeout(bytes: usize, sharing: usize) -> Duration {
    CALL_TIMEOUT + Duration::from_millis((bytes * sharing / (SLOWEST_LINE / 1000)) as u64)
}

/// What [`Link::fetch`] asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fetch {
    /// Final blocks with their proofs.
    Blocks,
    /// Also blocks that are not final, without proofs.
    Executed,
    /// Only the proofs of final blocks.
    Proofs,
}

/// Two connections to one peer. On a slow line a block or a contract takes seconds: elections, heartbeats and votes must not
/// wait behind it.
#[derive(Clone)]
pub struct Lines {
    /// For what is small and must come soon.
    quick: Connection,
    /// For everything else.
    bulk: Connection,
}

impl Lines {
    fn to(platform: &dyn Platform, quick: &Target, bulk: &Target) -> Self {
        Self {
            quick: platform.connect(quick),
            bulk: platform.connect(bulk),
        }
    }
}

/// Another actor's peer.
pub struct Link {
    /// The actor.
    pub actor: String,
    /// Its peer.
    pub peer: PeerConfig,
    platform: Arc<dyn Platform>,
    target: Target,
    /// How the connection for large messages is opened.
    bulk: Target,
    /// Shared by all links.
    downloads: Arc<Downloads>,
    lines: watch::Sender<Lines>,
    /// Notified when this peer has a new certificate.
    renewal: Notify,
    /// When it last let somebody wait for a block.
    slow: Mutex<Option<Instant>>,
    /// Runs both connections. On a shared thread, one peer could keep the others' answers from being read.
    _thread: Threads,
}

impl Link {
    /// To an actor's peer; connects when it is first used.
    ///
    /// # Errors
    /// The system gives no thread.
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
            lines: watch::Sender::new(Lines::to(&*platform, &target, &bulk)),
            platform,
            target,
            bulk,
            downloads,
            renewal: Notify::new(),
            slow: Mutex::default(),
            _thread: thread,
        })
    }

    /// Whether it leads to this peer of this actor.
    pub fn is_to(&self, actor: &ActorConfig, peer: &PeerConfig) -> bool {
        self.actor == actor.name && self.peer == *peer
    }

    /// Whether it has lately let somebody wait for a block.
    pub fn is_slow(&self) -> bool {
        self.slow.lock().is_some_and(|at| at.elapsed() < SLOW_FOR)
    }

    /// Where and how it is reached.
    pub fn target(&self) -> &Target {
        &self.target
    }

    /// Whether its certificate was refused when it was last connected to.
    pub fn is_untrusted(&self) -> bool {
        self.target.is_untrusted()
    }

    /// Changes when what is called from now on goes over new connections.
    pub fn connection(&self) -> watch::Receiver<Lines> {
        self.lines.subscribe()
    }

    /// Asks [`keep_renewed`](Self::keep_renewed) to move to new connections, which show this peer's new certificate.
    pub fn renew(&self) {
        self.renewal.notify_one();
    }

    /// Moves to new connections whenever that is asked for, as soon as the other side answers on them. It may first have to execute the
    /// block that makes it trust the new certificate. Calls under way end on the old connections. It never returns.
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
        let lines = Lines::to(&*self.platform, &self.target, &self.bulk);
        let nothing = tokio_stream::empty::<AnnounceRequest>();
        within(RENEWAL_TIMEOUT, peering(&lines.quick).announce(nothing)).await?;
        self.lines.send_replace(lines);
        Ok(())
    }

    fn quick(&self) -> PeeringClient<Connection> {
        peering(&self.lines.borrow().quick)
    }

    fn bulk(&self) -> PeeringClient<Connection> {
        peering(&self.lines.borrow().bulk)
    }

    /// The service that every member sees.
    fn ledger(&self) -> LedgerClient<Connection> {
        LedgerClient::new(self.lines.borrow().bulk.clone()).max_decoding_message_size(MAX_MESSAGE_BYTES)
    }
}

fn peering(channel: &Connection) -> PeeringClient<Connection> {
    PeeringClient::new(channel.clone())
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}

impl Link {
    /// Begins to tell votes.
    ///
    /// # Errors
    /// No link, or the other side refuses.
    pub async fn announcements(&self) -> Result<Announcements, Status> {
        let (requests, sent) = mpsc::channel(1);
        let mut stub = self.quick().max_decoding_message_size(MAX_SHORT_ANSWER);
        let replies = within(CALL_TIMEOUT, stub.announce(ReceiverStream::new(sent))).await?;
        Ok(Announcements { requests, replies })
    }

    /// Sends a message of one Raft node to another, and waits at most `limit` for its answer.
    ///
    /// # Errors
    /// No link, or the other side refuses.
    pub async fn raft(&self, request: RaftRequest, limit: Duration) -> Result<RaftReply, Status> {
        let mut stub = if request.body.len() <= SMALL_MESSAGE {
            self.quick()
        } else {
            self.bulk()
        };
        within(limit, stub.raft(request)).await
    }

    /// Sends envelopes to the leader. `sharing` is the number of peers that may share the leader's line.
    ///
    /// # Errors
    /// No link, or the other side refuses.
    pub async fn forward(&self, request: ForwardRequest, sharing: usize) -> Result<ForwardReply, Status> {
        let bytes: usize = request
            .envelopes
            .iter()
            .map(|one| one.packed.len() + one.certificate.len())
            .sum();
        within(answer_timeout(bytes, sharing), self.bulk().forward(request)).await
    }

    /// Asks for at most `limit` blocks, or for their proofs.
    ///
    /// # Errors
    /// No link, or the other side refuses.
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
        // The answer waits behind what the other side has already sent of an abandoned one.
        self.long_answer(self.bulk().fetch_blocks(request)).await
    }

    /// The next block of an answer; `None` at its end. A large block is awaited while it arrives. A caller that cannot wait so long
    /// should ask another peer too.
    ///
    /// # Errors
    /// Hardly anything arrives within `limit`, or the other side fails.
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

    /// Waits for an answer whose size a third actor may have chosen, or that waits behind such an answer.
    async fn long_answer<T>(
        &self,
        call: impl Future<Output = Result<tonic::Response<T>, Status>>,
    ) -> Result<T, Status> {
        let answer = self.download(CALL_TIMEOUT, LONG_ANSWER, call).await;
        Ok(answer.map_err(Status::deadline_exceeded)??.into_inner())
    }

    /// Waits for `first`, and then while bytes arrive, for about `further` at most.
    async fn download<T>(
        &self,
        first: Duration,
        further: Duration,
        answer: impl Future<Output = T>,
    ) -> Result<T, String> {
        let _awaited = self.downloads.begin(&self.actor);
        let (latest, mut arrival) = (Instant::now() + first + further, Arrival::default());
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
            if !arrival.goes_on(own, all, period) || Instant::now() >= latest {
                return Err(format!("it has sent {own} bytes in {} s", wait.as_secs()));
            }
            wait = period;
        }
    }

    /// Submits an envelope, and waits until the peer calls it final or refuses it.
    ///
    /// # Errors
    /// No link, or the other side refuses.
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

    /// Asks whether the other side can call this peer, which waits for its vote. The other side tries that at the start of each `Submit`.
    ///
    /// # Errors
    /// Why it cannot, or why it does not answer.
    pub async fn calls_back(&self) -> Result<(), String> {
        let opened = within(
            CALL_TIMEOUT,
            self.ledger().submit(tokio_stream::empty::<SubmitRequest>()),
        )
        .await;
        let mut replies = opened.map_err(|status| status.message().to_owned())?;
        next_within(&mut replies, SETTLE_TIMEOUT).await.map(drop)
    }

    /// Asks for the next changes of the configuration after a height, or of later epochs.
    ///
    /// # Errors
    /// No link, or the other side refuses.
    pub async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, Status> {
        let mut stub = self.ledger();
        Ok(self
            .long_answer(stub.config_changes(ConfigChangesRequest { after, epoch }))
            .await?
            .changes)
    }

    /// Asks what entries of a log refer to.
    ///
    /// # Errors
    /// No link, or the other side refuses.
    pub async fn fetch_log(&self, log: &StateKey, from: u64, limit: u32) -> Result<FetchLogReply, Status> {
        let log = log.as_bytes().to_vec().into();
        let request = FetchLogRequest { log, from, limit };
        self.long_answer(self.bulk().fetch_log(request)).await
    }
}

/// Votes told to one peer: one message, one answer.
pub struct Announcements {
    requests: mpsc::Sender<AnnounceRequest>,
    replies: Streaming<AnnounceReply>,
}

impl Announcements {
    /// Sends votes, as `sharing` peers may do at the same time. Nothing more can be sent after an error.
    ///
    /// # Errors
    /// The link is gone, or the other side refuses.
    pub async fn announce(
        &mut self,
        request: AnnounceRequest,
        sharing: usize,
    ) -> Result<AnnounceReply, Status> {
        let signed = request.evidence.iter().chain(&request.votes);
        let limit = answer_timeout(signed.map(Bytes::len).sum(), sharing);
        let answer = async {
            // Why nothing can be sent stands in the answer.
            let _ = self.requests.send(request).await;
            let reply = self.replies.message().await?;
            reply.ok_or_else(|| Status::unavailable("it hears no more"))
        };
        tokio::time::timeout(limit, answer)
            .await
            .unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer in time")))
    }
}

/// The next message of a stream; `None` at its end.
///
/// # Errors
/// None comes within `limit`, or the other side fails.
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
