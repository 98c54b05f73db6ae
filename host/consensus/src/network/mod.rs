//! Implements openraft's network on [`Transport`].
//!
//! openraft's own heartbeats name a log entry, so a follower handles them only after the entries that it is
//! validating or writing, and could time out meanwhile. So this module sends heartbeats that name no entry
//! concurrently with every slow call. It also sets each call's timeout: openraft's are only advice.

pub(crate) mod window;

use crate::guard::responses::{InvalidResponse, checked_append, checked_vote};
use crate::interface::application::Application;
use crate::interface::error::EncodingError;
use crate::interface::leadership::Leadership;
use crate::interface::transport::{MessageKind, Transport, TransportError};
use crate::network::window::Window;
use crate::storage::types::{
    AppendEntriesResponse, LogId, Pointer, Snapshot, SnapshotMessage, TypeConfig, Vote, VoteRequest, decode,
    encode, encode_append, entry_size,
};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteResponse};
use openraft::{EmptyNode, OptionalSend};
use serde::de::DeserializeOwned;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

/// Timeout of a call, excluding the time to transfer the message.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The lowest bandwidth that timeouts allow for, in bytes per second.
const MIN_BANDWIDTH: u64 = 32 << 10;
/// How long a follower may take to fetch and execute the blocks up to a snapshot. After a timeout the leader
/// sends the snapshot again, and the follower continues where it stopped.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);
/// Backoff in milliseconds after a node was unreachable or refused a message. The last value repeats. The
/// first is short, because openraft also waits that long whenever a follower cannot take an entry yet.
const PAUSES: [u64; 6] = [5, 100, 100, 200, 400, 1000];

/// Before a leader sends more bytes of entries than this, it checks that the follower needs them. Sending
/// this much takes a second at [`MIN_BANDWIDTH`].
const LARGE: usize = 32 << 10;

/// Creates openraft's connections to the other nodes.
#[derive(Clone)]
pub struct Network {
    /// Carries the messages.
    pub transport: Arc<dyn Transport>,
    /// How many other nodes the group has.
    pub followers: usize,
    /// This node's view of the leadership.
    pub leadership: watch::Receiver<Leadership>,
    /// Interval between a leader's heartbeats.
    pub heartbeat: Duration,
    /// If a vote request is rejected with a later vote, the candidate holds that response back for this long,
    /// so that granted votes reach openraft first. The candidate starts no new election meanwhile.
    pub others_first: Duration,
    /// Provides the other nodes' clocks and executed heights.
    pub application: Arc<dyn Application>,
}

/// A connection to one node.
pub struct Connection {
    network: Network,
    target: u64,
    /// Whether to send a heartbeat before the next entries. Set on a new connection and after a refusal. The
    /// heartbeat tells the follower who leads, so it can fetch the leader's blocks even if it refuses the
    /// entries.
    needs_heartbeat: bool,
    window: Window,
    /// The last entry that was new to the follower and that it accepted. The follower cannot have the entries
    /// after it, so they are sent without calling [`Self::probe`].
    appended: Option<LogId>,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, _node: &EmptyNode) -> Connection {
        Connection {
            network: self.clone(),
            target,
            needs_heartbeat: true,
            window: Window::default(),
            appended: None,
        }
    }
}

/// Why a call has no usable response. openraft backs off after each of these.
#[derive(Debug, thiserror::Error)]
enum CallError {
    #[error(transparent)]
    Transport(#[from] TransportError),
    #[error("a message cannot be encoded, or its answer decoded: {0}")]
    Form(#[from] EncodingError),
    #[error("the response is invalid: {0}")]
    Invalid(#[from] InvalidResponse),
    #[error("this node does not lead any more")]
    LeadsNoMore,
}

impl From<CallError> for RPCError<TypeConfig> {
    fn from(error: CallError) -> Self {
        Self::Unreachable(Unreachable::new(&error))
    }
}

/// The outcome of a call that was accompanied by heartbeats.
enum CallOutcome<A> {
    Answered(A),
    /// The other node has voted in a later term.
    Outvoted(Vote),
}

type RpcResult<T> = Result<T, RPCError<TypeConfig>>;

impl Connection {
    fn clock_nano(&self) -> i64 {
        self.network.application.slowest_clock_nano()
    }

    /// Returns the timeout for a message of this size. The copies for all followers share the leader's
    /// bandwidth.
    fn timeout(&self, bytes: usize) -> Duration {
        RESPONSE_TIMEOUT
            + Duration::from_millis((bytes * self.network.followers.max(1)) as u64 * 1000 / MIN_BANDWIDTH)
    }

    async fn call<A: DeserializeOwned>(
        &self,
        kind: MessageKind,
        request: Result<Vec<u8>, EncodingError>,
        timeout: impl FnOnce(usize) -> Duration,
    ) -> Result<A, CallError> {
        let body = request?;
        let timeout = timeout(body.len());
        let transport = &self.network.transport;
        let answer = transport.call(self.target, kind, body.into(), timeout).await?;
        Ok(decode(&answer)?)
    }

    async fn append(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendEntriesResponse, CallError> {
        let answer = self.call(MessageKind::AppendEntries, encode_append(request), |bytes| {
            self.timeout(bytes)
        });
        Ok(checked_append(request, answer.await?, self.clock_nano())?)
    }

    /// Sends one heartbeat as the leader of `vote`.
    async fn heartbeat(&self, vote: Vote) -> Result<AppendEntriesResponse, CallError> {
        self.append(&AppendEntriesRequest {
            vote,
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: None,
        })
        .await
    }

    /// Sends heartbeats as the leader of `vote` until the follower reports a later vote. Returns the later
    /// vote.
    async fn heartbeats(&self, vote: Vote) -> Vote {
        let every = self.network.heartbeat;
        let mut ticks = interval_at(Instant::now() + every, every);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            // Ignore failed heartbeats: the concurrent call reports the same failure.
            if let Ok(AppendEntriesResponse::HigherVote(later)) = self.heartbeat(vote).await {
                return later;
            }
        }
    }

    /// Waits until this node no longer leads under `vote`. openraft may still have messages in flight then.
    async fn end_of_lead(&self, vote: Vote) {
        let mut leadership = self.network.leadership.clone();
        // A closed channel also means that the leadership has ended.
        let _ = leadership
            .wait_for(|now| now.has_ended(vote.leader_id.term))
            .await;
    }

    /// Awaits `call` while sending heartbeats to the same follower.
    async fn beside_heartbeats<A>(
        &self,
        vote: Vote,
        call: impl Future<Output = Result<A, CallError>>,
    ) -> Result<CallOutcome<A>, CallError> {
        tokio::select! {
            answer = call => answer.map(CallOutcome::Answered),
            later = self.heartbeats(vote) => Ok(CallOutcome::Outvoted(later)),
            () = self.end_of_lead(vote) => Err(CallError::LeadsNoMore),
        }
    }

    /// Returns whether a request's entries directly follow [`Self::appended`].
    fn continues(&self, request: &AppendEntriesRequest<TypeConfig>) -> bool {
        self.appended.is_some() && self.appended == request.prev_log_id
    }

    /// Uses requests without entries to find out whether the follower already has the entries of `request`,
    /// or cannot append them. If so, returns the response. `None` means that the entries must be sent.
    ///
    /// This saves bandwidth: a new leader bisects the log to find each follower's last entry, and openraft
    /// sends whole entries at every step.
    async fn probe(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<Option<AppendEntriesResponse>, CallError> {
        let after = |prev_log_id| AppendEntriesRequest {
            prev_log_id,
            entries: Vec::new(),
            ..*request
        };
        // Skip only entries that the follower has executed. The follower must compare the content of the
        // rest, because a malicious leader can give two entries the same id.
        let executed = self.network.application.executed_index(self.target);
        let mut ids = request.entries.iter().map(|entry| entry.log_id);
        let last = ids.rfind(|id| Some(id.index) <= executed);
        if last.is_some() && self.append(&after(last)).await? == AppendEntriesResponse::Success {
            return Ok(Some(AppendEntriesResponse::PartialSuccess(last)));
        }
        let answer = self.append(&after(request.prev_log_id)).await?;
        Ok(taken(request, &answer).is_none().then_some(answer))
    }

    async fn append_beside_heartbeats(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendEntriesResponse, CallError> {
        let call = async {
            if self.needs_heartbeat
                && !request.entries.is_empty()
                && let later @ AppendEntriesResponse::HigherVote(_) = self.heartbeat(request.vote).await?
            {
                return Ok(later);
            }
            if is_large(request)
                && !self.continues(request)
                && let Some(answer) = self.probe(request).await?
            {
                return Ok(answer);
            }
            self.append(request).await
        };
        match self.beside_heartbeats(request.vote, call).await? {
            CallOutcome::Answered(answer) => Ok(answer),
            CallOutcome::Outvoted(vote) => Ok(AppendEntriesResponse::HigherVote(vote)),
        }
    }
}

fn is_large(request: &AppendEntriesRequest<TypeConfig>) -> bool {
    request.entries.iter().map(entry_size).sum::<usize>() > LARGE
}

/// Returns how many of the sent entries the follower accepted. `None` if the follower reports a log conflict
/// or a later vote.
fn taken(sent: &AppendEntriesRequest<TypeConfig>, answer: &AppendEntriesResponse) -> Option<usize> {
    match answer {
        AppendEntriesResponse::Success => Some(sent.entries.len()),
        AppendEntriesResponse::PartialSuccess(reached) => {
            let last = sent
                .entries
                .iter()
                .position(|entry| Some(entry.log_id) == *reached);
            Some(last.map_or(0, |last| last + 1))
        }
        AppendEntriesResponse::Conflict | AppendEntriesResponse::HigherVote(_) => None,
    }
}

/// Converts the validated response to `sent` into openraft's form.
fn append_result(
    sent: &AppendEntriesRequest<TypeConfig>,
    answer: AppendEntriesResponse,
) -> Result<AppendResult<TypeConfig>, CallError> {
    Ok(match answer {
        AppendEntriesResponse::Success => Ok(sent.last_log_id()),
        AppendEntriesResponse::PartialSuccess(reached) => Ok(reached),
        AppendEntriesResponse::Conflict => Err(AppendError::Conflict {
            log_id: sent.prev_log_id.ok_or(InvalidResponse::NoConflict)?,
            hint: None,
        }),
        AppendEntriesResponse::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
    })
}

impl RaftNetworkV2<TypeConfig> for Connection {
    type SnapshotData = Pointer;

    async fn append_entries(
        &mut self,
        mut rpc: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> RpcResult<AppendResult<TypeConfig>> {
        rpc.entries.truncate(self.window.entries());
        let answer = self.append_beside_heartbeats(&rpc).await;
        let is_refused = matches!(answer, Err(CallError::Transport(TransportError::Refused(_))));
        self.needs_heartbeat = is_refused || (self.needs_heartbeat && answer.is_err());
        let taken = answer.as_ref().ok().and_then(|answer| taken(&rpc, answer));
        if let Some(taken) = taken
            && !rpc.entries.is_empty()
        {
            self.window.note(taken, rpc.entries.len());
            // `probe` never returns `Success`, so that answer means the entries were sent.
            let was_needed = is_large(&rpc) && matches!(answer, Ok(AppendEntriesResponse::Success));
            if was_needed || self.continues(&rpc) {
                let last_taken = rpc.entries.iter().take(taken).next_back();
                self.appended = last_taken.map(|entry| entry.log_id).or(self.appended);
            }
        }
        Ok(append_result(&rpc, answer?)?)
    }

    async fn vote(
        &mut self,
        rpc: openraft::raft::VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        let request = encode(&VoteRequest::new(rpc.vote, rpc.last_log_id));
        let mut answer: VoteResponse<TypeConfig> = self
            .call(MessageKind::Vote, request, |_| RESPONSE_TIMEOUT)
            .await?;
        answer.vote = checked_vote(&rpc.vote, answer.vote, self.clock_nano()).map_err(CallError::from)?;
        if answer.vote > rpc.vote {
            // openraft ends its candidacy on the first such response, which may be a liar's. Delay it, so
            // that granted votes arrive first.
            tokio::time::sleep(self.network.others_first).await;
        }
        Ok(answer)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let message = SnapshotMessage {
            vote,
            pointer: snapshot.snapshot,
        };
        let call = async {
            let answer = self.call(MessageKind::Snapshot, encode(&message), |_| SNAPSHOT_TIMEOUT);
            let mut answer: SnapshotResponse<TypeConfig> = answer.await?;
            answer.vote = checked_vote(&vote, answer.vote, self.clock_nano())?;

            Ok(answer)
        };
        tokio::select! {
            ended = self.beside_heartbeats(vote, call) => match ended {
                Ok(CallOutcome::Answered(answer)) => Ok(answer),
                Ok(CallOutcome::Outvoted(vote)) => Ok(SnapshotResponse::new(vote)),
                Err(error) => Err(StreamingError::Unreachable(Unreachable::new(&error))),
            },
            closed = cancel => Err(StreamingError::Closed(closed)),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        let last = PAUSES[PAUSES.len() - 1];
        let pauses = PAUSES.into_iter().chain(std::iter::repeat(last));
        Some(Backoff::new(pauses.map(Duration::from_millis)))
    }
}
