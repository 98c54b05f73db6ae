//! Periodically takes a snapshot of containerd's state, and queues it behind the events read so far.
//!
//! containerd's shim (the process that supervises a container) changes the container's state first, and
//! publishes the event a little later. So a snapshot is held back until such events have arrived. A container
//! that gets an event meanwhile is inspected again.

use super::client::{Client, ContainerdError};
use super::state::{ReadState, State};
use super::task_table::TaskTable;
use crate::base::clock::{Ahead, now_nano};
use crate::reconcile::{Inspected, Inventory};
use crate::source::common::health::{EngineHealth, Failures, RequestKind};
use crate::source::common::intake::{Intake, PUBLISHED_WITHIN};
use crate::source::interface::EngineState;
use e2l_transport::Backoff;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

/// Longest delay between a container's change of state and its event, if the container's containerd shim is
/// healthy.
const EVENT_DELAY: Duration = Duration::from_millis(500);
/// Shortest and longest backoff before containers are inspected again.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(60));
/// Pause after a failed attempt to read the state.
const AFTER_FAILURE: Duration = Duration::from_secs(10);

type Names = BTreeSet<String>;

/// Periodically reads containerd's state, so that the collector can compare it with the recorded events.
pub struct Inspector<S> {
    /// containerd's socket.
    pub socket: PathBuf,
    /// Reads the state.
    pub state: S,
    /// The queue that receives the snapshots.
    pub intake: Arc<Intake>,
    /// The containers' main processes. Those that a snapshot finds are added.
    pub task_table: Arc<Mutex<TaskTable>>,
    /// Interval between snapshots. With `None`, there are no periodic ones, but each subscription still
    /// begins with one.
    pub every: Option<Duration>,
    /// The subscription counter: odd while subscribed, even while disconnected.
    pub epoch: watch::Receiver<u64>,
    /// Limits how many snapshots wait in the queue.
    pub slots: Arc<Semaphore>,
    /// Receives the failures that raise an alarm.
    pub health: EngineHealth,
}

impl<S: ReadState> Inspector<S> {
    /// Takes a snapshot when a subscription begins, after each interval, and when container ids are sent to
    /// `again`.
    pub async fn run(
        mut self,
        again: mpsc::UnboundedSender<Vec<String>>,
        mut wanted: mpsc::UnboundedReceiver<Vec<String>>,
    ) {
        let mut names = Names::new();
        let mut failures = Failures::default();
        while self.connected().await {
            let mut pauses = Backoff::new(BACKOFF.0, BACKOFF.1);
            loop {
                let asked = std::mem::take(&mut names);
                let done = self.round(&asked, &again).await;
                failures.note(&self.health, &done, false);
                let pause = match done {
                    Ok(()) => self.every,
                    Err(error) => {
                        tracing::warn!(socket = %self.socket.display(), %error, "cannot read containerd's state: trying again");
                        // Keep the requested containers for the next attempt.
                        names = asked;
                        Some(self.every.unwrap_or(AFTER_FAILURE).min(AFTER_FAILURE))
                    }
                };
                let next = pause.map(|pause| Instant::now() + pause);
                tokio::select! {
                    changed = self.epoch.changed() => match changed {
                        Ok(()) => break,
                        Err(_) => return,
                    },
                    () = until(next) => pauses.reset(),
                    more = wanted.recv() => match more {
                        Some(more) => {
                            names.extend(more);
                            sleep(pauses.fail()).await;
                            while let Ok(more) = wanted.try_recv() {
                                names.extend(more);
                            }
                        }
                        None => return,
                    },
                }
            }
        }
    }

    async fn connected(&mut self) -> bool {
        if self.epoch.borrow().is_multiple_of(2) {
            // While disconnected, the task that reads events raises its own alarm.
            self.health.mark_working(RequestKind::State);
        }
        let found = self
            .epoch
            .wait_for(|epoch| !epoch.is_multiple_of(2))
            .await
            .is_ok();
        self.epoch.mark_unchanged();
        found
    }

    /// Lists all containers and queues the snapshot. Containers in `names` that are not found are reported as
    /// gone.
    async fn round(
        &self,
        names: &Names,
        again: &mpsc::UnboundedSender<Vec<String>>,
    ) -> Result<(), ContainerdError> {
        // The semaphore is never closed.
        let Ok(place) = Arc::clone(&self.slots).acquire_owned().await else {
            return Ok(());
        };
        let epoch = *self.epoch.borrow();
        let (asked_at, asked_nano) = (self.intake.number(), now_nano());
        let client = Client::connect(&self.socket).await?;
        let State {
            seen,
            unlisted,
            is_partial,
        } = self.state.read(&client, names).await?;
        match &unlisted {
            Some(namespace) => self.health.mark_failing(
                RequestKind::Container,
                format!("a container in the namespace {namespace} is too large to be listed: delete it"),
            ),
            None => self.health.mark_working(RequestKind::Container),
        }
        let inspected_nano = now_nano();
        sleep(EVENT_DELAY).await;
        if *self.epoch.borrow() != epoch {
            // The subscription has ended, so discard this snapshot. The next subscription begins with a new
            // one.
            return Ok(());
        }
        let listed: Names = seen.iter().map(|seen| seen.name.clone()).collect();
        let whole = !is_partial && unlisted.is_none() && seen.iter().all(|seen| seen.there.is_some());
        // A container in a namespace that is no longer recorded counts as gone too. Otherwise it would be
        // billed for ever.
        let gone = names.iter().filter(|name| !is_partial && !listed.contains(*name));
        let failed = seen.iter().filter(|seen| seen.there.is_none());
        let uninspected = failed.map(|seen| seen.name.clone()).collect();
        let mut containers: Vec<_> = gone.map(|name| (name.clone(), None)).collect();
        containers.extend(seen.into_iter().filter_map(|seen| {
            let there = self.with_start(seen.there?, seen.pid);
            Some((seen.name, Some(there)))
        }));
        let now = now_nano();
        self.intake.push_snapshot(EngineState {
            inventory: Inventory {
                asked_at,
                read_nano: (!epoch.is_multiple_of(2)).then_some(asked_nano.saturating_sub(PUBLISHED_WITHIN)),
                containers,
                uninspected,
                listed: (!is_partial).then_some(listed),
                listed_at: asked_at,
                whole,
                services: None,
            },
            inspected_nano,
            // containerd runs on this host, so it has the collector's clock.
            ahead: Ahead::shown_between(now, now, now),
            again: again.clone(),
            place,
        });
        Ok(())
    }

    /// Adds the task's start time, if its start event was read.
    fn with_start(&self, mut there: Inspected, pid: Option<u32>) -> Inspected {
        let mut task_table = self.task_table.lock();
        if let Some(pid) = pid {
            task_table.is_there(&there.id, pid);
            there.started_nano = task_table.started_nano(&there.id, pid);
        }
        there
    }
}

async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}
