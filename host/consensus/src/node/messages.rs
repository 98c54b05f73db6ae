//! Messages of other nodes: each is judged, and then given to Raft.

use super::RaftNode;
use crate::guard::{HandleError, MAX_BODY};
use crate::members::membership;
use crate::scheduler::run_blocking;
use crate::state_machine::snapshot;
use crate::transport::MessageKind;
use crate::types::{TypeConfig, decode, encode};
use bytes::Bytes;
use openraft::Vote;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteResponse};
use std::fmt;
use std::time::Duration;
use tokio::sync::OwnedMutexGuard;

/// Bytes of entries up to which judging them takes less than handing them to another thread. Raft's own task waits for the
/// same log besides.
const JUDGED_AT_ONCE: usize = 8 << 10;
/// Pause before a leader sends again what this node cannot judge yet.
const NOT_YET: Duration = Duration::from_millis(20);

impl RaftNode {
    /// Judges a message, and gives it to Raft.
    ///
    /// # Errors
    /// Why it is refused.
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
                let is_bare = body.len() <= JUDGED_AT_ONCE && is_bare_heartbeat(&body);
                encode(&self.append(authenticated, body, is_bare).await?)
            }
            MessageKind::Vote => encode(&self.vote(authenticated, &body).await?),
            MessageKind::Poll => {
                let poll = self.guard.poll(authenticated, &body)?;
                encode(&(!self.is_led() && poll.last >= self.raft.data_metrics().borrow().last_log))
            }
            MessageKind::Snapshot => encode(&self.install(authenticated, &body).await?),
        };
        answer.map(Bytes::from).map_err(stopped)
    }

    /// Judges a request for a vote, and gives it to Raft.
    async fn vote(&self, sender: u64, body: &[u8]) -> Result<VoteResponse<u64>, HandleError> {
        let turn = self.queueing.take(sender).await;
        let (request, raft) = (self.guard.vote(sender, body)?, self.raft.clone());
        // An honest candidate has first asked a majority whether it hears a leader. Any other would only end a lead.
        if self.is_led() {
            let vote = raft.server_metrics().borrow().vote;
            return Ok(VoteResponse::new(
                vote,
                raft.data_metrics().borrow().last_log,
                false,
            ));
        }
        let answer = keeping(turn, async move { raft.vote(request).await }).await?;
        if answer.vote_granted {
            self.elections.voted();
        }
        Ok(answer)
    }

    /// Judges entries and gives them to Raft, one message at a time: the log must not change between the two steps.
    async fn append(
        &self,
        sender: u64,
        body: Bytes,
        is_bare: bool,
    ) -> Result<AppendEntriesResponse<u64>, HandleError> {
        let is_small = body.len() <= JUDGED_AT_ONCE;
        let turn = match is_bare {
            true => self.queueing.take(sender).await,
            false => self.appending.clone().lock_owned().await,
        };
        // A message begins with its sender's vote.
        if !is_bare && let Ok((vote, _)) = postcard::take_from_bytes(&body) {
            self.follow(sender, vote).await?;
        }
        // The turn goes with the work, which a sender cannot end by hanging up.
        let guard = self.guard.clone();
        let judge = move || guard.append(sender, &body).map(|judged| (judged, turn));
        let (judged, turn) = match is_small {
            true => judge()?,
            false => run_blocking(&*self.scheduler, judge).await.map_err(stopped)??,
        };
        let (vote, partial, reaches) = (judged.request.vote, judged.is_partial, judged.reaches());
        self.heard(&vote);
        let (raft, guard) = (self.raft.clone(), self.guard.clone());
        let appended = keeping(turn, async move {
            let commit = judged.request.leader_commit;
            let answer = raft.append_entries(judged.request).await;
            if matches!(answer, Ok(AppendEntriesResponse::Success)) {
                guard.saw_commit(commit);
            }
            answer
        });
        let answer = appended.await?;
        if partial && answer == AppendEntriesResponse::Success {
            // The leader sends the rest at once, and it takes a moment to execute what comes before.
            tokio::time::sleep(NOT_YET).await;
            return Ok(AppendEntriesResponse::PartialSuccess(reaches));
        }
        Ok(answer)
    }

    /// Judges a snapshot and gives it to Raft. It changes the log, so it takes its turn as entries do.
    async fn install(&self, sender: u64, body: &[u8]) -> Result<SnapshotResponse<u64>, HandleError> {
        let message = self.guard.snapshot(sender, body)?;
        let last = self.guard.point(&message).await?;
        self.heard(&message.vote);
        if last.index <= self.guard.applied() {
            // The leader has no newer pointer, and sends this one again at once.
            tokio::time::sleep(NOT_YET).await;
        }
        let turn = self.appending.clone().lock_owned().await;
        self.follow(sender, message.vote).await?;
        self.guard.check_snapshot(last, &message.vote)?;
        let (raft, snapshot) = (
            self.raft.clone(),
            snapshot(message.pointer, last, membership(&self.voters)),
        );
        keeping(turn, async move {
            raft.install_full_snapshot(message.vote, snapshot).await
        })
        .await
    }

    /// Adopts a later leader's vote before its message is judged. Otherwise this node could lead in a term between the two, and change its
    /// log after the verdict. The message would then make terms go back in the log, or move the commit back, on which openraft panics.
    async fn follow(&self, sender: u64, vote: Vote<u64>) -> Result<(), HandleError> {
        let own = self.guard.own_vote()?.unwrap_or_default();
        if vote <= own {
            return Ok(());
        }
        self.guard.check_leader(sender, &vote)?;
        let heartbeat = AppendEntriesRequest {
            vote,
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: None,
        };
        let (turn, raft) = (self.queueing.take(sender).await, self.raft.clone());
        let answer = keeping(turn, async move { raft.append_entries(heartbeat).await });
        answer.await.map(drop)
    }

    /// Whether this node leads and is followed, or has heard a leader lately. One that leads nobody must not keep another from being elected.
    fn is_led(&self) -> bool {
        let followed = self.raft.data_metrics().borrow().millis_since_quorum_ack;
        let is_followed = followed.is_some_and(|since| Duration::from_millis(since) <= self.lease);
        (self.leadership.borrow().is_leader() && is_followed) || self.elections.hears_leader()
    }

    /// Notes that a leader was heard, unless Raft follows a later one.
    fn heard(&self, vote: &Vote<u64>) {
        if *vote >= self.raft.server_metrics().borrow().vote {
            self.elections.heard_leader();
        }
    }
}

/// Keeps a turn until openraft has answered, also if the sender hangs up. Its message would stay in openraft's queue.
async fn keeping<T: Send + 'static, E: fmt::Display>(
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

/// Whether a message says nothing about the log. Leaders send these beside slow messages, so they must not wait for those.
fn is_bare_heartbeat(body: &[u8]) -> bool {
    decode::<AppendEntriesRequest<TypeConfig>>(body)
        .is_ok_and(|request| request.prev_log_id.is_none() && request.entries.is_empty())
}
