//! The task that asks containerd for its state and puts the answers behind the events that were read before them.
//!
//! A shim changes a task's state first and tells of it a little later, so that an answer waits for events that it may be
//! ahead of. Of whom one comes meanwhile, it is asked again.

use super::client::{Client, ContainerdError};
use super::roster::Roster;
use super::state::{ReadState, State};
use crate::backoff::Backoff;
use crate::clock::{Ahead, now_nano};
use crate::reconcile::{Inspected, Inventory};
use crate::source::Asked;
use crate::source::intake::{Intake, PUBLISHED_WITHIN};
use crate::source::unknown::{Failures, Part, Unknown};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

/// How much later than its state a task's event is read, at most, unless its shim is in trouble.
const TOLD_LATER: Duration = Duration::from_millis(500);
/// First and longest pause before it is asked again.
const AGAIN: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(60));
/// Pause after a round that failed.
const AFTER_FAILURE: Duration = Duration::from_secs(10);

type Names = BTreeSet<String>;

/// See the module.
pub struct Inspector<S> {
    /// Where containerd is.
    pub socket: PathBuf,
    /// Reads the state.
    pub state: S,
    /// Takes the answers.
    pub intake: Arc<Intake>,
    /// Learns which tasks there are.
    pub roster: Arc<Mutex<Roster>>,
    /// Between two rounds; `None`: only when a subscription begins.
    pub every: Option<Duration>,
    /// Counts the subscriptions; even: there is none.
    pub epoch: watch::Receiver<u64>,
    /// Room for answers.
    pub places: Arc<Semaphore>,
    /// Takes what is not known.
    pub unknown: Unknown,
}

impl<S: ReadState> Inspector<S> {
    /// Asks at the beginning of each subscription, after each period, and again for the ids that are sent to `again`.
    pub async fn run(
        mut self,
        again: mpsc::UnboundedSender<Vec<String>>,
        mut wanted: mpsc::UnboundedReceiver<Vec<String>>,
    ) {
        let mut names = Names::new();
        let mut failures = Failures::default();
        while self.connected().await {
            let mut pauses = Backoff::new(AGAIN.0, AGAIN.1);
            loop {
                let asked = std::mem::take(&mut names);
                let done = self.round(&asked, &again).await;
                failures.note(&self.unknown, &done, false);
                let pause = match done {
                    Ok(()) => self.every,
                    Err(error) => {
                        tracing::warn!(socket = %self.socket.display(), %error, "containerd does not tell its state");
                        // They are still wanted.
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
            // The reader says that nothing is known.
            self.unknown.is_known(Part::State);
        }
        let found = self
            .epoch
            .wait_for(|epoch| !epoch.is_multiple_of(2))
            .await
            .is_ok();
        self.epoch.mark_unchanged();
        found
    }

    /// Asks for all, and says of those that were asked for by name and are not there that they are gone.
    async fn round(
        &self,
        names: &Names,
        again: &mpsc::UnboundedSender<Vec<String>>,
    ) -> Result<(), ContainerdError> {
        // It is closed never.
        let Ok(place) = Arc::clone(&self.places).acquire_owned().await else {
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
            Some(namespace) => self.unknown.is_missing(
                Part::Container,
                format!("a container in the namespace {namespace} is too large to be listed: delete it"),
            ),
            None => self.unknown.is_known(Part::Container),
        }
        let inspected_nano = now_nano();
        sleep(TOLD_LATER).await;
        if *self.epoch.borrow() != epoch {
            // Another subscription, or none: its beginning asks again.
            return Ok(());
        }
        let listed: Names = seen.iter().map(|seen| seen.name.clone()).collect();
        let whole = !is_partial && unlisted.is_none() && seen.iter().all(|seen| seen.there.is_some());
        // A container that is no longer selected counts as gone too. Otherwise it would be billed for ever.
        let gone = names.iter().filter(|name| !is_partial && !listed.contains(*name));
        let mut containers: Vec<_> = gone.map(|name| (name.clone(), None)).collect();
        containers.extend(seen.into_iter().filter_map(|seen| {
            let there = self.with_start(seen.there?, seen.pid);
            Some((seen.name, Some(there)))
        }));
        let now = now_nano();
        self.intake.answer(Asked {
            inventory: Inventory {
                asked_at,
                read_nano: (!epoch.is_multiple_of(2)).then_some(asked_nano.saturating_sub(PUBLISHED_WITHIN)),
                containers,
                listed: (!is_partial).then_some(listed),
                listed_at: asked_at,
                whole,
                services: None,
            },
            inspected_nano,
            // It runs on this host, and does not tell what its clock shows.
            ahead: Ahead::shown_between(now, now, now),
            again: again.clone(),
            place,
        });
        Ok(())
    }

    /// When its task was started, if that was read.
    fn with_start(&self, mut there: Inspected, pid: Option<u32>) -> Inspected {
        let mut roster = self.roster.lock();
        if let Some(pid) = pid {
            roster.is_there(&there.id, pid);
            there.started_nano = roster.started_nano(&there.id, pid);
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
