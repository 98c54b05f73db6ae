//! The node's background tasks, which live as long as openraft runs.

use crate::interface::error::ProposeError;
use crate::interface::leadership::Leadership;
use crate::storage::recent_entries::RecentEntries;
use crate::storage::state_machine::Raft;
use crate::storage::types::{NOBODY, Payload, TypeConfig};
use openraft::async_runtime::WatchReceiver;
use openraft::impls::ProgressResponder;
use openraft::{RaftMetrics, ServerState};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};

/// Shortest interval between two purges of an oversized log.
const PURGE_INTERVAL: Duration = Duration::from_millis(250);

/// A queued block proposal, and the channel for its outcome.
pub(crate) struct Proposed {
    pub payload: Payload,
    pub done: oneshot::Sender<Result<(), ProposeError>>,
}

/// Purges the log whenever it is too large in bytes, regardless of its number of entries. The ledger keeps
/// the blocks.
pub(crate) async fn bound_log(raft: Raft, recent: Arc<Mutex<RecentEntries>>) {
    let mut metrics = raft.data_metrics();
    while metrics.changed().await.is_ok() {
        let excess = recent.lock().excess();
        let Some(last) = excess else { continue };
        // openraft purges only entries that a snapshot covers, so take a snapshot first. It points to the
        // newest final block.
        let trigger = raft.trigger();
        if trigger.snapshot().await.is_err() || trigger.purge_log(last).await.is_err() {
            return;
        }
        tokio::time::sleep(PURGE_INTERVAL).await;
    }
}

/// Passes queued block proposals to Raft in order.
pub(crate) async fn hand_over(raft: Raft, mut queue: mpsc::Receiver<Proposed>) {
    // openraft rejects a leader's proposals until a majority has answered it once.
    let is_ready =
        |now: &RaftMetrics<TypeConfig>| now.state != ServerState::Leader || now.last_quorum_acked.is_some();
    while let Some(Proposed { payload, done }) = queue.recv().await {
        let ready = raft.wait(None).metrics(is_ready, "a majority answers").await;
        let (responder, waiting) = ProgressResponder::complete_only();
        if ready.is_err() || raft.client_write_ff(payload, Some(responder)).await.is_err() {
            // The proposer may have stopped waiting.
            let _ = done.send(Err(ProposeError::Stopped));
            continue;
        }
        tokio::spawn(async move {
            let result = match waiting.await {
                Ok(Ok(_)) => Ok(()),
                Ok(Err(error)) => Err(ProposeError::NotLeader(error.to_string())),
                Err(_) => Err(ProposeError::Stopped),
            };
            let _ = done.send(result);
        });
    }
}

/// Spawns the supervisor task, which publishes changes of leadership from Raft's metrics.
///
/// If Raft stops or a task in `work` panics, the supervisor publishes the reason in `fatal` and ends. The
/// tasks in `work` end with the supervisor.
pub(crate) fn follow(
    raft: &Raft,
    mut leaderless: watch::Receiver<bool>,
    (leadership, fatal): (watch::Sender<Leadership>, watch::Sender<Option<String>>),
    mut work: JoinSet<()>,
) -> JoinHandle<()> {
    let mut metrics = raft.metrics();
    tokio::spawn(async move {
        loop {
            let leaderless_now = *leaderless.borrow_and_update();
            let (now, failed) = {
                let metrics = metrics.borrow_and_update();
                let mut now = Leadership {
                    term: metrics.current_term,
                    role: metrics.state.into(),
                    leader: metrics.current_leader.filter(|id| *id != NOBODY),
                };
                if leaderless_now && !now.is_leader() {
                    now.leader = None;
                }
                (now, metrics.running_state.as_ref().err().map(ToString::to_string))
            };
            leadership.send_if_modified(|known| {
                let changed = *known != now;
                *known = now;
                changed
            });
            if failed.is_some() {
                fatal.send_replace(failed);
                return;
            }
            let ended = || "Raft's task has ended".to_owned();
            let failed = tokio::select! {
                changed = metrics.changed() => changed.err().map(|_| ended()),
                changed = leaderless.changed() => changed.err().map(|_| ended()),
                panic = panicked(&mut work) => Some(panic),
            };
            if failed.is_some() {
                fatal.send_replace(failed);
                return;
            }
        }
    })
}

/// Waits until one of the tasks panics, and returns a message that describes the panic.
async fn panicked(work: &mut JoinSet<()>) -> String {
    while let Some(ended) = work.join_next().await {
        if let Err(error) = ended
            && error.is_panic()
        {
            return format!("{error}, which is a defect: start it again, and report this");
        }
    }
    std::future::pending().await
}
