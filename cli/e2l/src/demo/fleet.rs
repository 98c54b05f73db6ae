//! The demo's processes: peers first, the collector last.

use crate::error::CliResult;
use crate::process::daemon::{Daemon, DaemonSpec, describe};
use futures::future::{FutureExt, join_all, select_all};
use std::process::ExitStatus;
use std::time::Duration;
use tokio::time::Instant;

/// The delay before a dead daemon is restarted. It is long enough for a user to see that the others go on.
const RESTART_AFTER: Duration = Duration::from_secs(10);
/// A daemon that exits within this time after its start has died early.
const TOO_SOON: Duration = Duration::from_secs(5);
/// After this many early deaths in a row, a daemon is not restarted.
const MAX_EARLY_DEATHS: u32 = 3;

/// The state of a slot's daemon.
enum State {
    Running(Box<Daemon>),
    /// The daemon is restarted at this time.
    Waiting(Instant),
    /// The daemon is not restarted any more.
    Abandoned,
}

/// One supervised daemon, across its restarts.
pub struct Slot {
    /// The actor that the daemon belongs to.
    pub actor: String,
    /// Whether the daemon is a peer rather than a collector.
    pub is_peer: bool,
    spec: DaemonSpec,
    state: State,
    early_deaths: u32,
}

impl Slot {
    /// Returns the process id, if the daemon is running.
    pub fn pid(&self) -> Option<u32> {
        match &self.state {
            State::Running(daemon) => Some(daemon.pid()),
            _ => None,
        }
    }

    /// Returns the daemon's name in messages.
    pub fn name(&self) -> &str {
        &self.spec.name
    }
}

/// A change in a supervised daemon's state.
#[derive(Debug)]
pub enum FleetEvent {
    /// The daemon exited without being asked to.
    Died {
        /// The daemon's index in [`Fleet::slots`].
        slot: usize,
        /// The id of the process that exited.
        pid: u32,
        /// The exit status in words.
        how: String,
        /// The delay until the restart; `None` if there is no restart.
        restart_in: Option<Duration>,
    },
    /// The daemon was restarted.
    Restarted {
        /// The daemon's index in [`Fleet::slots`].
        slot: usize,
    },
    /// The daemon could not be restarted.
    Failed {
        /// The daemon's index in [`Fleet::slots`].
        slot: usize,
        /// The error message.
        why: String,
    },
}

/// The daemons of a local network.
#[derive(Default)]
pub struct Fleet {
    slots: Vec<Slot>,
}

impl Fleet {
    /// Starts a daemon, and returns its index in [`slots`](Self::slots).
    ///
    /// # Errors
    /// As for [`Daemon::start`].
    pub fn start(&mut self, actor: &str, is_peer: bool, spec: DaemonSpec) -> CliResult<usize> {
        let daemon = Daemon::start(spec.clone())?;
        self.slots.push(Slot {
            actor: actor.to_owned(),
            is_peer,
            spec,
            state: State::Running(Box::new(daemon)),
            early_deaths: 0,
        });
        Ok(self.slots.len() - 1)
    }

    /// Waits until every running daemon has reported that it is ready.
    ///
    /// # Errors
    /// A daemon exits, or is not ready within `max_wait`.
    pub async fn ready(&mut self, max_wait: Duration) -> CliResult<()> {
        let all = self.slots.iter_mut().filter_map(|slot| match &mut slot.state {
            State::Running(daemon) => Some(daemon.ready(max_wait)),
            _ => None,
        });
        for answer in join_all(all).await {
            answer?;
        }
        Ok(())
    }

    /// Returns the daemons, in the order in which they were started.
    pub fn slots(&self) -> &[Slot] {
        &self.slots
    }

    /// Waits until a daemon exits or is restarted. Daemons are restarted only while this is polled. Cancel
    /// safe.
    ///
    /// # Errors
    /// A collector has exited with an error. Collectors retry all transient failures themselves, so a restart
    /// would fail too.
    pub async fn next(&mut self) -> CliResult<FleetEvent> {
        let waits = self.slots.iter_mut().enumerate().map(|(i, slot)| {
            async move {
                match &mut slot.state {
                    State::Running(daemon) => (i, Some(daemon.ended().await)),
                    State::Waiting(until) => {
                        tokio::time::sleep_until(*until).await;
                        (i, None)
                    }
                    State::Abandoned => std::future::pending().await,
                }
            }
            .boxed()
        });
        let ((slot, ended), _, _) = select_all(waits).await;
        match ended {
            Some(status) => self.died(slot, status),
            None => Ok(self.restart(slot)),
        }
    }

    fn died(&mut self, index: usize, status: std::io::Result<ExitStatus>) -> CliResult<FleetEvent> {
        let slot = &mut self.slots[index];
        if let State::Running(daemon) = &slot.state
            && !slot.is_peer
            && status.as_ref().is_ok_and(|status| status.code() == Some(1))
            && let Some(error) = daemon.last_error()
        {
            slot.state = State::Abandoned;
            return Err(error);
        }
        let (pid, early) = match &slot.state {
            State::Running(daemon) => (daemon.pid(), daemon.age() < TOO_SOON),
            _ => (0, true),
        };
        slot.early_deaths = if early { slot.early_deaths + 1 } else { 0 };
        let again = slot.early_deaths < MAX_EARLY_DEATHS;
        slot.state = if again {
            State::Waiting(Instant::now() + RESTART_AFTER)
        } else {
            State::Abandoned
        };
        Ok(FleetEvent::Died {
            slot: index,
            pid,
            how: status.map_or_else(|error| error.to_string(), describe),
            restart_in: again.then_some(RESTART_AFTER),
        })
    }

    fn restart(&mut self, index: usize) -> FleetEvent {
        let slot = &mut self.slots[index];
        match Daemon::start(slot.spec.clone()) {
            Ok(daemon) => {
                slot.state = State::Running(Box::new(daemon));
                FleetEvent::Restarted { slot: index }
            }
            Err(error) => {
                slot.state = State::Abandoned;
                FleetEvent::Failed {
                    slot: index,
                    why: error.to_string(),
                }
            }
        }
    }

    /// Stops collectors, then peers; returns the names of those that had to be killed or failed.
    pub async fn stop(self) -> Vec<String> {
        let (peers, others): (Vec<Slot>, Vec<Slot>) = self.slots.into_iter().partition(|slot| slot.is_peer);
        let mut bad = stop_all(others).await;
        bad.extend(stop_all(peers).await);
        bad
    }
}

async fn stop_all(slots: Vec<Slot>) -> Vec<String> {
    let stopping = slots.into_iter().filter_map(|slot| match slot.state {
        State::Running(daemon) => Some(async move {
            let name = daemon.name().to_owned();
            (!daemon.stop().await).then_some(name)
        }),
        _ => None,
    });
    join_all(stopping).await.into_iter().flatten().collect()
}
