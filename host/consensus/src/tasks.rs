//! What runs beside openraft for as long as it does.

use crate::error::ProposeError;
use crate::leadership::Leadership;
use crate::recent_entries::RecentEntries;
use crate::types::{Payload, TypeConfig};
use openraft::Raft;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};

/// Least time between two purges of the log for its size.
const PURGE_INTERVAL: Duration = Duration::from_millis(250);

/// A proposal on its way to Raft, and who waits for it.
pub(crate) struct Proposed {
    pub payload: Payload,
    pub done: oneshot::Sender<Result<(), ProposeError>>,
}

/// Has the log purged when it is large in bytes, whatever the number of its entries: blocks are the archive.
pub(crate) async fn bound_log(raft: Raft<TypeConfig>, recent: Arc<Mutex<RecentEntries>>) {
    let mut metrics = raft.data_metrics();
    while metrics.changed().await.is_ok() {
        let excess = recent.lock().excess();
        let Some(last) = excess else { continue };
        // Only what a snapshot covers is purged, and a snapshot points to a final height.
        let trigger = raft.trigger();
        if trigger.snapshot().await.is_err() || trigger.purge_log(last).await.is_err() {
            return;
        }
        tokio::time::sleep(PURGE_INTERVAL).await;
    }
}

/// Gives proposals to Raft one after the other.
pub(crate) async fn hand_over(raft: Raft<TypeConfig>, mut queue: mpsc::Receiver<Proposed>) {
    while let Some(Proposed { payload, done }) = queue.recv().await {
        let Ok(waiting) = raft.client_write_ff(payload).await else {
            // Whoever proposed may have gone.
            let _ = done.send(Err(ProposeError::Stopped));
            continue;
        };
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

/// Turns Raft's metrics, which change with every entry, into what others wait for. Says in `fatal` why ordering has stopped:
/// because Raft has, or a part of the work beside it has panicked. That work ends with the returned task.
pub(crate) fn follow(
    raft: &Raft<TypeConfig>,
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
                    leader: metrics.current_leader,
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

/// Waits until one of these tasks panics, and says how.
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
