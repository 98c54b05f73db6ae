//! A network whose daemons are all children of this process.

use crate::error::{DevnetError, Result};
use crate::files::create::{NetworkOptions, create};
use crate::files::directory::NetworkDir;
use crate::network::status::wait_for_all;
use crate::process::daemon::{Daemon, DaemonKind, DaemonSpec};
use crate::process::ports::free_addresses;
use e2l_client::LedgerClient;
use e2l_identity::Terms;
use futures::future::join_all;
use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The actors of every local network.
pub const ACTORS: [&str; 3] = ["provider", "developer", "user"];
/// The longest wait for a daemon to report that it is ready.
pub const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// A locked network directory, and the daemons that run from it. Dropping this value kills the daemons;
/// [`stop`](Self::stop) shuts them down gracefully.
pub struct LocalNetwork {
    /// The network's directory.
    pub dir: NetworkDir,
    /// The peers, in the order in which they were started.
    pub peers: Vec<Daemon>,
    /// The collectors, in the order in which they were started.
    pub collectors: Vec<Daemon>,
    _lock: File,
}

impl LocalNetwork {
    /// Creates a network of the three [`ACTORS`] on free loopback ports, without starting it. `collectors` and
    /// `is_demo` are those of [`NetworkOptions`].
    ///
    /// # Errors
    /// Too few ports are free, or [`create()`] fails.
    pub fn create(
        directory: &Path,
        terms: &Terms,
        collectors: BTreeMap<String, u32>,
        is_demo: bool,
    ) -> Result<Self> {
        let options = NetworkOptions {
            actors: ACTORS.map(str::to_owned).into(),
            addresses: free_addresses(ACTORS.len())?,
            collectors,
            is_demo,
        };
        create(directory, terms, &options)?;
        Self::open(directory)
    }

    /// Opens and locks an existing network, without starting it.
    ///
    /// # Errors
    /// The directory holds no network, another process has locked it, or a peer's port is taken.
    pub fn open(directory: &Path) -> Result<Self> {
        let dir = NetworkDir::open(directory)?;
        let lock = lock(directory)?;
        check_addresses(&dir)?;
        Ok(Self {
            dir,
            peers: Vec::new(),
            collectors: Vec::new(),
            _lock: lock,
        })
    }

    /// Returns the specification of an actor's peer.
    pub fn peer_spec(&self, actor: &str) -> DaemonSpec {
        self.spec(DaemonKind::Peer, actor, self.dir.actor_dir(actor).join("peer"))
    }

    /// Returns the specification of the collector of `actor` whose files are in `directory`.
    pub fn collector_spec(&self, actor: &str, directory: PathBuf) -> DaemonSpec {
        self.spec(DaemonKind::Collector, actor, directory)
    }

    fn spec(&self, kind: DaemonKind, actor: &str, directory: PathBuf) -> DaemonSpec {
        let name = directory.file_name().unwrap_or_default().to_string_lossy();
        DaemonSpec {
            name: format!("{actor}'s {name}"),
            log: self.dir.path().join(format!("logs/{actor}-{name}.log")),
            actor: actor.to_owned(),
            kind,
            directory,
            arguments: Vec::new(),
        }
    }

    /// Starts a daemon as part of the network, without waiting until it is ready.
    ///
    /// # Errors
    /// As for [`Daemon::start`].
    pub fn start(&mut self, spec: DaemonSpec) -> Result<&mut Daemon> {
        let daemons = match spec.kind {
            DaemonKind::Peer => &mut self.peers,
            DaemonKind::Collector => &mut self.collectors,
        };
        Ok(daemons.push_mut(Daemon::start(spec)?))
    }

    /// Starts every actor's peer, and waits until all answer `client` and agree on a leader.
    ///
    /// # Errors
    /// A peer does not start, or the peers do not agree within a minute.
    pub async fn start_peers(&mut self, client: &LedgerClient) -> Result<()> {
        for actor in self.dir.actors().to_vec() {
            self.start(self.peer_spec(&actor))?;
        }
        for ready in join_all(self.peers.iter_mut().map(|peer| peer.ready(READY_TIMEOUT))).await {
            ready?;
        }
        wait_for_all(client).await
    }

    /// Removes an actor's peer from the network, so that the caller can stop or kill it.
    pub fn take_peer(&mut self, actor: &str) -> Option<Daemon> {
        let index = self.peers.iter().position(|peer| peer.spec().actor == actor)?;
        Some(self.peers.remove(index))
    }

    /// Stops the collectors. Returns the names of those that failed or had to be killed.
    pub async fn stop_collectors(&mut self) -> Vec<String> {
        stop_all(std::mem::take(&mut self.collectors)).await
    }

    /// Stops the collectors, then the peers. Returns the names of those that failed or had to be killed.
    pub async fn stop(mut self) -> Vec<String> {
        let mut failed = self.stop_collectors().await;
        failed.extend(stop_all(self.peers).await);
        failed
    }
}

async fn stop_all(daemons: Vec<Daemon>) -> Vec<String> {
    let stopping = daemons.into_iter().map(|daemon| async move {
        let name = daemon.name().to_owned();
        (!daemon.stop().await).then_some(name)
    });
    join_all(stopping).await.into_iter().flatten().collect()
}

fn lock(directory: &Path) -> Result<File> {
    let path = directory.join("demo.lock");
    let file = File::create(&path).map_err(|error| DevnetError::file("write", &path, error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(DevnetError::unusable(
            format!("a demo is running in {} already", directory.display()),
            "stop that one, or use another directory with --dir",
        )),
        Err(TryLockError::Error(error)) => Err(DevnetError::file("lock", &path, error)),
    }
}

/// Checks that the peers' ports are free. The genesis fixes the peers' addresses, so other ports cannot be
/// used instead.
fn check_addresses(network: &NetworkDir) -> Result<()> {
    for (actor, peer) in network.genesis().genesis.config.voters() {
        if let Err(error) = TcpListener::bind(&peer.address) {
            return Err(DevnetError::unusable(
                format!("{}'s peer cannot listen on {}: {error}", actor.name, peer.address),
                "stop the program that listens there (another demo?), or use a new directory with --dir",
            ));
        }
    }
    Ok(())
}
