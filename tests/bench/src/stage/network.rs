//! The local network that is measured, with the benchmark's settings.

use crate::stage::load_args::LoadArgs;
use e2l_cli::contracts::file::ContractFile;
use e2l_cli::contracts::genesis::TermsOptions;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::output::Format;
use e2l_cli::say;
use e2l_cli::session::Session;
use e2l_cli::settings::{IdentitySource, Settings};
use e2l_devnet::{
    ACTORS, CollectorFile, Daemon, DaemonSpec, LocalNetwork, NetworkDir, Paused, StopSignal, SyntheticFile,
    free_addresses, write_toml,
};
use e2l_ledger::Role;
use nix::sys::statfs::{TMPFS_MAGIC, statfs};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tempfile::TempDir;

/// File that a collector writes its measurements to.
const STATS_FILE: &str = "stats.json";

/// A local network, with a session and the settings that measuring needs.
pub struct Stage {
    /// The network's directory and daemons.
    pub network: LocalNetwork,
    /// A session with a client of all peers.
    pub session: Session,
    /// The address of each peer's metrics endpoint. Empty for a reopened network.
    pub metrics: Vec<String>,
    /// The kind of file system that holds the directory, for the report.
    pub filesystem: &'static str,
    /// The temporary directory, which is removed on drop.
    _temporary: Option<TempDir>,
}

impl Stage {
    /// Creates the network for a load, without starting it.
    ///
    /// # Errors
    /// The events contract cannot be loaded, too few ports are free, or the directory cannot be used.
    pub fn build(args: &LoadArgs) -> CliResult<Self> {
        let stage = Self::with_collectors(args.collectors, args.dir.as_deref())?;
        stage.configure(args)?;
        Ok(stage)
    }

    /// Writes the collectors' configurations for a load.
    ///
    /// # Errors
    /// They cannot be written.
    pub fn configure(&self, args: &LoadArgs) -> CliResult<()> {
        (0..args.collectors).try_for_each(|index| configure(&self.network.dir, args, index))
    }

    /// Creates or reopens a network with `count` collectors, without starting it.
    ///
    /// # Errors
    /// The events contract cannot be loaded, too few ports are free, or the directory cannot be used.
    pub fn with_collectors(count: u32, named: Option<&Path>) -> CliResult<Self> {
        let (temporary, directory) = choose_directory(named)?;
        let (network, metrics) = if NetworkDir::exists(&directory) {
            // Kept from an earlier run. Its metrics are not read.
            (LocalNetwork::open(&directory)?, Vec::new())
        } else {
            new_network(&directory, count)?
        };
        let settings = Settings {
            place: IdentitySource::Network(network.dir.clone()),
            actor: None,
            format: Format::Table,
            timeout: Duration::from_secs(5),
            checkpoint: None,
            customers: None,
            authorities: Vec::new(),
            read_limit: u64::MAX,
            allowed: Vec::new(),
        };
        Ok(Self {
            session: Session::open(settings, Role::Client)?,
            filesystem: filesystem(&directory),
            network,
            metrics,
            _temporary: temporary,
        })
    }

    /// Starts the peers, and waits until they agree on a leader.
    ///
    /// # Errors
    /// A peer does not start, or they find no leader.
    pub async fn start_peers(&mut self) -> CliResult<()> {
        say!("Starting three peers...");
        let started = self.network.start_peers(self.session.client()).await;
        started.map_err(|error| CliError::from(error).and_next("--dir DIR keeps the logs"))
    }

    /// Restarts an actor's peer, and returns the time until it served.
    ///
    /// # Errors
    /// The peer is not ready within `max_wait`.
    pub async fn restart_peer(&mut self, actor: &str, max_wait: Duration) -> CliResult<Duration> {
        let peer = self.network.start(self.network.peer_spec(actor))?;
        peer.ready(max_wait).await?;
        Ok(peer.age())
    }

    /// Starts the first `count` collectors.
    ///
    /// # Errors
    /// A collector cannot be started.
    pub fn start_collectors(&mut self, count: u32) -> CliResult<()> {
        for index in 0..count {
            self.network.start(self.collector_spec(index))?;
        }
        Ok(())
    }

    /// Reports and logs number the collectors across all actors.
    fn collector_spec(&self, index: u32) -> DaemonSpec {
        DaemonSpec {
            name: format!("collector {}", index + 1),
            log: self
                .network
                .dir
                .path()
                .join(format!("logs/collector-{}.log", index + 1)),
            ..self
                .network
                .collector_spec(actor_of(index), collector_dir(&self.network.dir, index))
        }
    }

    /// Starts the first collector on the Docker Engine at `socket`, with its metrics at the address `metrics`. The caller stops it.
    ///
    /// # Errors
    /// The collector's settings cannot be written, or it cannot be started.
    pub fn start_beside(&self, socket: &Path, metrics: &str, gather_ms: Option<u64>) -> CliResult<Daemon> {
        let spec = DaemonSpec {
            name: "the collector".to_owned(),
            arguments: vec!["--source".to_owned(), format!("docker:{}", socket.display())],
            ..self.collector_spec(0)
        };
        let file = CollectorFile::beside_engine(&spec.actor, metrics, gather_ms);
        write_toml(
            &spec.directory.join("collector.toml"),
            "A collector of the benchmark.",
            &file,
        )?;
        Ok(Daemon::start(spec)?)
    }

    /// Has the first collector replay a file of `docker events`, and waits until all is final.
    ///
    /// # Errors
    /// The collector cannot be started, or fails.
    pub async fn replay(&self, file: &Path) -> CliResult<()> {
        let source = format!("replay:{}", file.display());
        let spec = DaemonSpec {
            arguments: ["--source", &source, "--exit-when-done"]
                .map(str::to_owned)
                .into(),
            ..self.collector_spec(0)
        };
        match Daemon::start(spec)?.ended().await {
            Ok(status) if status.success() => Ok(()),
            _ => Err(CliError::refused(
                "the replay has failed",
                "run it again with --keep DIR, and see DIR/logs",
            )),
        }
    }

    /// Suspends the peers until the result is dropped, so that their work does not disturb a measurement.
    pub fn pause_peers(&self) -> Paused<'_> {
        Paused::all(self.network.peers.iter().collect())
    }

    /// Stops the collectors, and returns the files with their measurements.
    pub async fn stop_collectors(&mut self) -> Vec<PathBuf> {
        let files = self.network.collectors.iter().map(stats_file).collect();
        self.network.stop_collectors().await;
        files
    }
}

/// Runs a scenario, and then stops the network, also after a failure or a signal.
///
/// # Errors
/// The scenario fails or is interrupted, or a daemon does not stop cleanly.
pub async fn on_stage<T>(
    mut stage: Stage,
    stop: &StopSignal,
    run: impl AsyncFnOnce(&mut Stage) -> CliResult<T>,
) -> CliResult<T> {
    let result = unless_stopped(stop, run(&mut stage)).await;
    let killed = stage.network.stop().await;
    let result = result?;
    if killed.is_empty() {
        return Ok(result);
    }
    Err(CliError::refused(
        format!("{} did not stop as it should", killed.join(", ")),
        "run it again with --dir DIR, and see DIR/logs",
    ))
}

/// Runs a measurement until it ends or a signal arrives.
///
/// # Errors
/// It fails or is interrupted.
pub async fn unless_stopped<T>(stop: &StopSignal, run: impl Future<Output = CliResult<T>>) -> CliResult<T> {
    tokio::select! {
        result = run => result,
        () = stop.wait() => Err(CliError::refused("the benchmark was stopped", "let it run to its end")),
    }
}

/// Returns the file to which a collector writes its measurements.
pub fn stats_file(collector: &Daemon) -> PathBuf {
    collector.spec().directory.join(STATS_FILE)
}

/// Creates a network with `count` collectors. Returns it with the addresses of its peers' metrics.
fn new_network(directory: &Path, count: u32) -> CliResult<(LocalNetwork, Vec<String>)> {
    let mut collectors = BTreeMap::new();
    for index in 0..count {
        *collectors.entry(actor_of(index).to_owned()).or_insert(0) += 1;
    }
    let mut terms = TermsOptions::new("bench", ContractFile::of_genesis(&[])?);
    // A benchmark writes as much in minutes as others do in weeks.
    terms.limits.actor_daily_bytes = 1 << 50;
    let network = LocalNetwork::create(directory, &terms.load()?, collectors, false)?;
    let metrics = free_addresses(ACTORS.len())?;
    for (actor, address) in ACTORS.iter().zip(&metrics) {
        serve_metrics(&network.dir, actor, address)?;
    }
    Ok((network, metrics))
}

/// Has a peer serve its metrics at `address`.
fn serve_metrics(network: &NetworkDir, actor: &str, address: &str) -> CliResult<()> {
    configure_peer(network, actor, &format!("[metrics]\nlisten = \"{address}\"\n"))
}

/// Adds settings to a peer's file.
fn configure_peer(network: &NetworkDir, actor: &str, settings: &str) -> CliResult<()> {
    let path = network.actor_dir(actor).join("peer").join("peer.toml");
    let text = std::fs::read_to_string(&path).map_err(|error| CliError::file("read", &path, &error))?;
    let text = format!("{text}\n{settings}");
    std::fs::write(&path, text).map_err(|error| CliError::file("write", &path, &error))
}

/// The actor of a collector.
pub fn actor_of(index: u32) -> &'static str {
    ACTORS[index as usize % ACTORS.len()]
}

/// A collector's directory.
pub fn collector_dir(network: &NetworkDir, index: u32) -> PathBuf {
    let number = index as usize / ACTORS.len() + 1;
    network
        .actor_dir(actor_of(index))
        .join(format!("collector-{number}"))
}

fn configure(network: &NetworkDir, args: &LoadArgs, index: u32) -> CliResult<()> {
    let synthetic = SyntheticFile {
        short_lives: args.containers.is_none(),
        ..SyntheticFile::new(
            Some(args.rate_of_each().unwrap_or(0.0)),
            args.containers_of_each(),
            args.share(index),
            args.time(),
        )
    };
    let file = CollectorFile::measured(actor_of(index), synthetic, STATS_FILE);
    let path = collector_dir(network, index).join("collector.toml");
    Ok(write_toml(&path, "A collector of the benchmark.", &file)?)
}

/// Returns the named directory, or else a temporary one.
fn choose_directory(named: Option<&Path>) -> CliResult<(Option<TempDir>, PathBuf)> {
    if let Some(directory) = named {
        return Ok((None, directory.to_owned()));
    }
    let temporary = temporary_directory()?;
    let directory = temporary.path().join("network");
    Ok((Some(temporary), directory))
}

/// Creates a temporary directory. It is in the current directory if the system's is a tmpfs, where fsync costs nothing.
///
/// # Errors
/// It cannot be created.
pub fn temporary_directory() -> CliResult<TempDir> {
    let usual = std::env::temp_dir();
    let parent = if filesystem(&usual) == "memory" {
        PathBuf::from(".")
    } else {
        usual
    };
    let made = tempfile::Builder::new().prefix("e2l-bench-").tempdir_in(&parent);
    made.map_err(|error| CliError::file("create a directory in", &parent, &error))
}

fn filesystem(path: &Path) -> &'static str {
    match statfs(path) {
        Ok(found) if found.filesystem_type() == TMPFS_MAGIC => "memory",
        Ok(_) => "disk",
        Err(_) => "unknown",
    }
}
