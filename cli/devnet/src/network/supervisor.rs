//! Restarts the daemons of a local network when they exit.

use crate::error::DevnetError;
use crate::network::local::LocalNetwork;
use crate::process::daemon::{Daemon, DaemonKind, DaemonSpec, describe};
use futures::future::{FutureExt, select_all};
use std::collections::{BTreeMap, VecDeque};
use std::process::ExitStatus;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The delay before a dead daemon is restarted. It is long enough for a user to see that the network keeps
/// working without the daemon.
const RESTART_AFTER: Duration = Duration::from_secs(10);
/// A daemon that exits within this time after its start has died early.
const TOO_SOON: Duration = Duration::from_secs(5);
/// After this many early deaths in a row, a daemon is not restarted.
const MAX_EARLY_DEATHS: u32 = 3;

/// A change in a supervised daemon's state.
#[derive(Debug)]
pub enum DaemonEvent {
    /// The daemon exited without being asked to.
    Died {
        /// The daemon.
        spec: DaemonSpec,
        /// The id of the process that exited.
        pid: u32,
        /// The exit status in words.
        how: String,
        /// The delay until the restart; `None` if there is no restart.
        restart_in: Option<Duration>,
    },
    /// The daemon was restarted.
    Restarted {
        /// The daemon.
        spec: DaemonSpec,
        /// The id of the new process.
        pid: u32,
    },
    /// The daemon could not be restarted.
    Failed {
        /// The daemon.
        spec: DaemonSpec,
        /// The error message.
        why: String,
    },
}

/// The restart policy of a [`LocalNetwork`]. Without a supervisor, a daemon that exits stays down.
#[derive(Default)]
pub struct Supervisor {
    /// The pending restarts, earliest first.
    restarts: VecDeque<(Instant, DaemonSpec)>,
    /// The number of early deaths in a row, by the daemon's name.
    early_deaths: BTreeMap<String, u32>,
}

impl Supervisor {
    /// Waits until a daemon exits or is restarted. Daemons are restarted only while this future is polled.
    /// Cancel safe.
    ///
    /// # Errors
    /// A collector has exited with an error. Collectors retry all transient failures themselves, so a restart would fail
    /// too.
    pub async fn next(&mut self, network: &mut LocalNetwork) -> Result<DaemonEvent, DevnetError> {
        let due = self.restarts.front().cloned();
        let restart = async move {
            let Some((at, spec)) = due else {
                return std::future::pending().await;
            };
            sleep_until(at).await;
            spec
        };
        tokio::select! {
            biased;
            (daemon, status) = next_exit(network) => self.died(&daemon, status),
            spec = restart => Ok(self.restart(network, spec)),
        }
    }

    fn died(
        &mut self,
        daemon: &Daemon,
        status: std::io::Result<ExitStatus>,
    ) -> Result<DaemonEvent, DevnetError> {
        let spec = daemon.spec().clone();
        if spec.kind == DaemonKind::Collector
            && status.as_ref().is_ok_and(|status| status.code() == Some(1))
            && let Some(error) = daemon.last_error()
        {
            return Err(error);
        }
        let early_deaths = self.early_deaths.entry(spec.name.clone()).or_default();
        *early_deaths = if daemon.age() < TOO_SOON {
            *early_deaths + 1
        } else {
            0
        };
        let restart_in = (*early_deaths < MAX_EARLY_DEATHS).then_some(RESTART_AFTER);
        self.restarts
            .extend(restart_in.map(|delay| (Instant::now() + delay, spec.clone())));
        Ok(DaemonEvent::Died {
            spec,
            pid: daemon.pid(),
            how: status.map_or_else(|error| error.to_string(), describe),
            restart_in,
        })
    }

    fn restart(&mut self, network: &mut LocalNetwork, spec: DaemonSpec) -> DaemonEvent {
        self.restarts.pop_front();
        match network.start(spec.clone()) {
            Ok(daemon) => DaemonEvent::Restarted {
                spec,
                pid: daemon.pid(),
            },
            Err(error) => DaemonEvent::Failed {
                spec,
                why: error.to_string(),
            },
        }
    }
}

/// Waits until a daemon exits, and removes it from the network.
async fn next_exit(network: &mut LocalNetwork) -> (Daemon, std::io::Result<ExitStatus>) {
    let daemons = network.peers.iter_mut().chain(&mut network.collectors);
    // `select_all` panics on an empty list, so add a future that never completes in case all daemons are
    // down.
    let exits = daemons
        .map(|daemon| daemon.ended().boxed())
        .chain([std::future::pending().boxed()]);
    let (status, index, _) = select_all(exits).await;
    let daemon = match index.checked_sub(network.peers.len()) {
        Some(index) => network.collectors.remove(index),
        None => network.peers.remove(index),
    };
    (daemon, status)
}
