//! Handles other nodes' requests: the guard validates each before Raft gets it.

use super::RaftNode;
use crate::guard::{HandleError, MAX_BODY};
use crate::interface::scheduler::run_blocking;
use crate::interface::transport::MessageKind;
use crate::node::elections::request_vote;
use crate::storage::state_machine::snapshot;
use crate::storage::types::{AppendEntriesResponse, TypeConfig, Vote, decode, encode, membership};
use bytes::Bytes;
use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::{AppendEntriesRequest, AppendError, SnapshotResponse, VoteResponse};
use std::fmt;
use std::time::Duration;
use tokio::sync::OwnedMutexGuard;

/// Requests up to this many bytes are validated on the async task, which is cheaper than switching threads.
/// Reading the log may block briefly, but Raft's own task does that too.
const INLINE_BYTES: usize = 8 << 10;
/// Some responses make the leader resend its message at once. They are delayed this long to avoid a busy
/// loop.
const RESEND_DELAY: Duration = Duration::from_millis(20);

impl RaftNode {
    /// Validates another node's message, passes it to Raft, and returns the encoded response. `authenticated`
    /// is the sender's id from its TLS certificate; `claimed` is the id in the message.
    ///
    /// # Errors
    /// The message is refused, or Raft has stopped.
    pub async fn handle(
        &self,
        authenticated: u64,
        claimed: u64,
        kind: MessageKind,
        body: Bytes,
    ) -> Result<Bytes, HandleError> {
        if claimed != authenticated {
            return Err(HandleError::OtherSender {
                claimed,
                authenticated,
            });
        }
        if body.len() > MAX_BODY {
            return Err(HandleError::TooLarge(body.len()));
        }
        let answer = match kind {
            MessageKind::AppendEntries => {
                let is_bare = body.len() <= INLINE_BYTES && is_bare_heartbeat(&body);
                encode(&self.append(authenticated, body, is_bare).await?)
            }
            MessageKind::Vote => encode(&self.vote(authenticated, &body).await?),
            MessageKind::Poll => {
                let poll = self.guard.poll(authenticated, &body)?;
                encode(&(!self.is_led() && poll.last >= self.raft.data_metrics().borrow_watched().last_log))
            }
            MessageKind::Snapshot => encode(&self.install(authenticated, &body).await?),
        };
        answer.map(Bytes::from).map_err(stopped)
    }

    /// Validates a vote request and passes it to Raft.
    async fn vote(&self, sender: u64, body: &[u8]) -> Result<VoteResponse<TypeConfig>, HandleError> {
        let turn = self.queueing.take(sender).await;
        let (request, raft) = (self.guard.vote(sender, body)?, self.raft.clone());
        // An honest candidate asks for votes only after a majority has told it that they hear no leader. So
        // while the group has a working leader, deny the vote: it would only depose that leader.
        if self.is_led() {
            let vote = raft.server_metrics().borrow_watched().vote;
            return Ok(VoteResponse::new(
                vote,
                raft.data_metrics().borrow_watched().last_log,
                false,
            ));
        }
        let answer = holding_lock(turn, async move { request_vote(&raft, request).await }).await?;
        if answer.vote_granted {
            self.elections.voted();
        }
        Ok(answer)
    }

    /// Validates an `AppendEntries` request and passes it to Raft. Requests are handled one at a time,
    /// because the log must not change between validating and appending.
    async fn append(
        &self,
        sender: u64,
        body: Bytes,
        is_bare: bool,
    ) -> Result<AppendEntriesResponse, HandleError> {
        let is_small = body.len() <= INLINE_BYTES;
        let turn = match is_bare {
            true => self.queueing.take(sender).await,
            false => self.appending.clone().lock_owned().await,
        };
        // A message begins with its sender's vote.
        if !is_bare && let Ok((vote, _)) = postcard::take_from_bytes(&body) {
            self.follow(sender, vote).await?;
        }
        // The lock moves into the job, so that a sender cannot release it early by disconnecting.
        let guard = self.guard.clone();
        let judge = move || guard.append(sender, &body).map(|judged| (judged, turn));
        let (judged, turn) = match is_small {
            true => judge()?,
            false => run_blocking(&*self.scheduler, judge).await.map_err(stopped)??,
        };
        let (vote, partial, reaches) = (judged.request.vote, judged.is_partial, judged.reaches);
        self.heard(&vote);
        let (raft, guard) = (self.raft.clone(), self.guard.clone());
        let appended = holding_lock(turn, async move {
            let commit = judged.request.leader_commit;
            let answer = raft.append_entries(judged.request).await;
            if matches!(answer, Ok(Ok(_))) {
                guard.saw_commit(commit);
            }
            answer
        });
        Ok(match appended.await? {
            Ok(_) if partial => {
                // The leader resends the rest at once, so allow time to execute the preceding entries.
                tokio::time::sleep(RESEND_DELAY).await;
                AppendEntriesResponse::PartialSuccess(reaches)
            }
            Ok(_) => AppendEntriesResponse::Success,
            Err(AppendError::Conflict { .. }) => AppendEntriesResponse::Conflict,
            Err(AppendError::HigherVote(later)) => AppendEntriesResponse::HigherVote(later),
        })
    }

    /// Validates a snapshot and passes it to Raft. Installing a snapshot changes the log, so it takes the
    /// same lock as appending.
    async fn install(&self, sender: u64, body: &[u8]) -> Result<SnapshotResponse<TypeConfig>, HandleError> {
        let message = self.guard.snapshot(sender, body)?;
        let last = self.guard.point(&message).await?;
        self.heard(&message.vote);
        if last.index <= self.guard.applied() {
            // This node has applied the snapshot's entry already. The leader has no newer snapshot, and would
            // resend this one at once.
            tokio::time::sleep(RESEND_DELAY).await;
        }
        let turn = self.appending.clone().lock_owned().await;
        self.follow(sender, message.vote).await?;
        if !self.guard.check_snapshot(last, &message.vote)? {
            return Ok(SnapshotResponse::new(
                self.guard.own_vote()?.unwrap_or(message.vote),
            ));
        }
        let (raft, snapshot) = (
            self.raft.clone(),
            snapshot(message.pointer, last, membership(&self.voters)),
        );
        holding_lock(turn, async move {
            raft.install_full_snapshot(message.vote, snapshot).await
        })
        .await
    }

    /// If the sender's vote is later than this node's, adopts it before the sender's message is validated.
    ///
    /// Otherwise this node could win a term between its own and the sender's, and change its log after the
    /// validation. The message could then make terms in the log decrease, or move the commit index backwards,
    /// and openraft would panic.
    ///
    /// Also tells the guard what Raft has committed, which a deposed leader may not have stored yet.
    async fn follow(&self, sender: u64, vote: Vote) -> Result<(), HandleError> {
        if self.guard.own_vote()? < Some(vote) {
            self.guard.check_leader(sender, &vote)?;
            let heartbeat = AppendEntriesRequest {
                vote,
                prev_log_id: None,
                entries: Vec::new(),
                leader_commit: None,
            };
            let (turn, raft) = (self.queueing.take(sender).await, self.raft.clone());
            // If Raft has an even later vote by now, it says so in its response to the message itself.
            let _ = holding_lock(turn, async move { raft.append_entries(heartbeat).await }).await?;
        }
        self.guard
            .saw_commit(self.raft.data_metrics().borrow_watched().local_committed);
        Ok(())
    }

    /// Returns whether the group has a working leader. Either this node leads and a majority has acknowledged
    /// it recently, or this node has recently heard a leader. A leader without followers does not count,
    /// because it must not block an election.
    fn is_led(&self) -> bool {
        let followed = self.raft.data_metrics().borrow_watched().last_quorum_acked;
        let is_followed = followed.is_some_and(|acked| acked.elapsed() <= self.lease);
        (self.leadership.borrow().is_leader() && is_followed) || self.elections.hears_leader()
    }

    /// Resets the election timer for a leader's message, unless Raft follows a later leader.
    fn heard(&self, vote: &Vote) {
        if *vote >= self.raft.server_metrics().borrow_watched().vote {
            self.elections.heard_leader();
        }
    }
}

/// Runs `call`, and holds the lock `turn` until openraft responds. The lock is kept even if the sender
/// disconnects, because the sender's message stays in openraft's queue.
async fn holding_lock<T: Send + 'static, E: fmt::Display>(
    turn: OwnedMutexGuard<()>,
    call: impl Future<Output = Result<T, E>> + Send + 'static,
) -> Result<T, HandleError> {
    let answer = tokio::spawn(async move {
        let _turn = turn;
        call.await.map_err(stopped)
    });
    answer.await.map_err(stopped)?
}

fn stopped(error: impl fmt::Display) -> HandleError {
    HandleError::Stopped(error.to_string())
}

/// Returns whether a request has neither entries nor a previous log id. Leaders send such heartbeats while a
/// slow request is in progress, so a heartbeat must not wait for other requests.
fn is_bare_heartbeat(body: &[u8]) -> bool {
    decode::<AppendEntriesRequest<TypeConfig>>(body)
        .is_ok_and(|request| request.prev_log_id.is_none() && request.entries.is_empty())
}
