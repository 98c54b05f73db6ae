//! Creates or reopens the demo's network, starts it, and adds the sample.

use crate::contracts::file::ContractFile;
use crate::demo::DemoArgs;
use crate::demo::fleet::Fleet;
use crate::demo::live::StopSignal;
use crate::demo::sample::{Sample, SampleBill};
use crate::demo::source::{ChosenSource, choose};
use crate::demo::watch::wait_for_all;
use crate::error::{CliError, CliResult};
use crate::network::deploy::{NetworkOptions, TermsOptions, create};
use crate::network::directory::NetworkDir;
use crate::output::Style;
use crate::process::daemon::DaemonSpec;
use crate::process::ports::free_addresses;
use crate::session::{Session, say_wrapped};
use crate::settings::{Global, Place, Settings, Surroundings};
use e2l_ledger::Role;
use e2l_transport::wire::StatusReply;
use std::fs::{File, TryLockError};
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

/// The demo's actors.
const ACTORS: [&str; 3] = ["provider", "developer", "user"];
/// Longest wait for a process to say that it is ready.
const READY: Duration = Duration::from_secs(60);

/// A running demo.
pub struct Started {
    /// The network's directory.
    pub network: NetworkDir,
    /// The running daemons.
    pub fleet: Fleet,
    /// The source of this machine's events; `None` if there is only the sample.
    pub source: Option<ChosenSource>,
    /// The sample's bill; `None` without a sample.
    pub bill: Option<SampleBill>,
    /// A session with the role `client`, by default of the first actor.
    pub session: Session,
    /// A peer's status at the end of the start.
    pub status: StatusReply,
    /// A lock on the directory, which keeps a second demo out.
    _lock: File,
}

impl Started {
    /// Stops all daemons. Returns the names of those that failed or had to be killed.
    pub async fn stop(self) -> Vec<String> {
        self.fleet.stop().await
    }
}

/// Starts the demo. Returns `None` if `stop` fires during the start.
///
/// # Errors
/// See [`super::run`]. Nothing is left running.
pub async fn start(args: &DemoArgs, global: &Global, stop: &StopSignal) -> CliResult<Option<Started>> {
    let again = NetworkDir::exists(&args.dir);
    // The sample's months are those of the network's first start.
    let may_have_sample = !again || Sample(&NetworkDir::open(&args.dir)?).collector_dir().exists();
    let has_sample = args.source.is_none() && !args.no_sample && may_have_sample;
    let source = choose(args.source.as_ref(), has_sample)?;
    let (network, lock) = open_or_create(&args.dir, again)?;
    if has_sample && !again {
        Sample(&network).enrol().await?;
    }
    check_addresses(&network)?;
    let settings = settings(&network, global)?;
    let session = Session::open(settings, Role::Client)?;
    let mut fleet = Fleet::default();
    let running = tokio::select! {
        status = run_all(&mut fleet, &network, (source.as_ref(), has_sample), &session) => Some(status),
        () = stop.wait() => None,
    };
    match running {
        Some(Ok((status, bill))) => Ok(Some(Started {
            network,
            fleet,
            source,
            session,
            status,
            bill,
            _lock: lock,
        })),
        Some(Err(error)) => {
            fleet.stop().await;
            Err(error)
        }
        None => {
            fleet.stop().await;
            Ok(None)
        }
    }
}

pub(super) fn settings(network: &NetworkDir, global: &Global) -> CliResult<Settings> {
    let variable = |name: &str| std::env::var(name).ok().filter(|_| name == "E2L_OUTPUT");
    let around = Surroundings {
        variable: &variable,
        directory: Path::new("."),
    };
    Ok(Settings {
        place: Place::Network(network.clone()),
        actor: global.actor.clone(),
        format: global.format(&around)?,
        timeout: Duration::from_secs(5),
        checkpoint: None,
        read_limit: global.read_limit(&around)?,
        allowed: Vec::new(),
    })
}

fn open_or_create(directory: &Path, again: bool) -> CliResult<(NetworkDir, File)> {
    if again {
        say_wrapped(
            Style::Dim,
            &format!("Starting the network in {} again...", directory.display()),
        );
        let lock = lock(directory)?;
        return Ok((NetworkDir::open(directory)?, lock));
    }
    say_wrapped(
        Style::Dim,
        &format!("Making a network in {}...", directory.display()),
    );
    let actors: Vec<String> = ACTORS.map(str::to_owned).into();
    let options = NetworkOptions {
        terms: TermsOptions::new("demo", ContractFile::of_genesis(&[])?),
        addresses: free_addresses(actors.len())?,
        collectors: [(ACTORS[0].to_owned(), 1)].into(),
        actors,
        is_demo: true,
    };
    let network = create(directory, &options)?;
    let lock = lock(directory)?;
    Ok((network, lock))
}

fn lock(directory: &Path) -> CliResult<File> {
    let path = directory.join("demo.lock");
    let file = File::create(&path).map_err(|error| CliError::file("write", &path, &error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(CliError::usage(
            format!("a demo is running in {} already", directory.display()),
            "stop that one, or use another directory with --dir",
        )),
        Err(TryLockError::Error(error)) => Err(CliError::file("lock", &path, &error)),
    }
}

/// Checks that the peers' ports are free. The genesis fixes the addresses, so no others can be chosen.
fn check_addresses(network: &NetworkDir) -> CliResult<()> {
    for (actor, peer) in network.genesis().genesis.config.voters() {
        if let Err(error) = TcpListener::bind(&peer.address) {
            return Err(CliError::usage(
                format!("{}'s peer cannot listen on {}: {error}", actor.name, peer.address),
                "stop the program that listens there (another demo?), or use a new directory with --dir",
            ));
        }
    }
    Ok(())
}

async fn run_all(
    fleet: &mut Fleet,
    network: &NetworkDir,
    (source, has_sample): (Option<&ChosenSource>, bool),
    session: &Session,
) -> CliResult<(StatusReply, Option<SampleBill>)> {
    let logs = network.path().join("logs");
    for actor in network.actors() {
        let spec = DaemonSpec {
            name: format!("{actor}'s peer"),
            program: "e2l-peer",
            config: network.actor_dir(actor).join("peer").join("peer.toml"),
            arguments: Vec::new(),
            log: logs.join(format!("{actor}-peer.log")),
        };
        fleet.start(actor, true, spec)?;
    }
    say_wrapped(Style::Dim, "Waiting for the peers...");
    fleet.ready(READY).await?;
    wait_for_all(session.client()).await?;
    let (sample, began_nano) = (Sample(network), crate::unix_now_nano());
    for actor in network.actors() {
        for directory in network.collector_dirs(actor)? {
            let source = match directory == sample.collector_dir() {
                true => has_sample.then(|| sample.source()),
                false => source.map(|source| source.argument.clone()),
            };
            let Some(source) = source else { continue };
            let name = directory.file_name().unwrap_or_default().to_string_lossy();
            let spec = DaemonSpec {
                name: format!("{actor}'s {name}"),
                program: "e2l-collector",
                config: directory.join("collector.toml"),
                arguments: vec!["--source".to_owned(), source],
                log: logs.join(format!("{actor}-{name}.log")),
            };
            fleet.start(actor, false, spec)?;
        }
    }
    if !has_sample {
        return Ok((session.status().await?, None));
    }
    say_wrapped(Style::Dim, "Recording and billing the sample...");
    let bill = sample.bill(session, began_nano).await?;
    Ok((session.status().await?, Some(bill)))
}
