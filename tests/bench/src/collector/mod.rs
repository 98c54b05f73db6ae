//! `e2l bench collector`: measures a collector's CPU and memory beside a real Docker Engine, its effect on
//! container starts, and its throughput.

mod bare_reader;
mod counted;
mod engine;
mod load;
mod report;
mod starts;
mod usage;

use crate::load::measure::run_load;
use crate::probe::process::cpus;
use crate::probe::process::load_average;
use crate::stage::load_args::LoadArgs;
use crate::stage::network::Stage;
use crate::stage::network::on_stage;
use bare_reader::BareReader;
use counted::Counted;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::say;
use e2l_devnet::Daemon;
use e2l_devnet::READY_TIMEOUT;
use e2l_devnet::StopSignal;
use e2l_devnet::free_addresses;
use e2l_devnet::{DockerAddress, find_docker, ping_socket};
use engine::Engine;
use report::{CollectorReport, Loaded};
use starts::{StartTimes, Starts, time_starts};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, sleep};
use usage::Usage;

/// The wait for a newly started collector to reach its steady state.
const WARM_UP: Duration = Duration::from_secs(5);
/// The wait for a newly started collector to subscribe to events, before container starts are timed.
const SUBSCRIBED: Duration = Duration::from_secs(1);
/// The number of container starts in each half of a pair.
const STARTS: u32 = 3;
/// The longest wait until all emitted events are final.
const DRAIN: Duration = Duration::from_secs(30);
/// The polling interval during that wait.
const LOOK: Duration = Duration::from_millis(500);

/// What is measured.
#[derive(Debug, Clone, clap::Args)]
pub struct CollectorArgs {
    /// Only these parts, separated by commas
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    pub only: Vec<Part>,
    /// Seconds of each part
    #[arg(long, value_name = "SECS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub duration: u64,
    /// Events a second that the engine is made to emit
    #[arg(long, value_name = "R", default_value_t = 100.0)]
    pub rate: f64,
    /// Pairs of container starts
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub pairs: u32,
    /// The collector's `gather_ms` [default: its own]
    #[arg(long, value_name = "MS", value_parser = clap::value_parser!(u64).range(..=10_000))]
    pub gather_ms: Option<u64>,
    /// The engine's socket [default: that of DOCKER_HOST, or the usual one]
    #[arg(long, value_name = "PATH")]
    pub engine: Option<PathBuf>,
    /// Keep network, ledgers and logs in this new directory
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

/// A part of the measurement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Part {
    /// CPU and memory beside an engine that does nothing.
    Idle,
    /// The same while the engine emits events.
    Loaded,
    /// Invented events, as fast as they become final.
    Throughput,
    /// Container starts with and without a collector.
    Starts,
}

impl CollectorArgs {
    fn wants(&self, part: Part) -> bool {
        self.only.is_empty() || self.only.contains(&part)
    }

    fn time(&self) -> Duration {
        Duration::from_secs(self.duration)
    }
}

/// Runs the requested measurements.
///
/// # Errors
/// Docker does not answer or refuses a request, or a daemon does not start.
pub async fn run(args: &CollectorArgs, stop: &StopSignal) -> CliResult<CollectorReport> {
    if !args.rate.is_finite() || args.rate <= 0.0 {
        return Err(CliError::usage("--rate must be above 0", "the bar is for 100"));
    }
    let mut report = CollectorReport {
        release: env!("CARGO_PKG_VERSION"),
        cpus: cpus(),
        filesystem: "unknown",
        load_before: load_average(),
        idle: None,
        loaded: None,
        bare_reader: None,
        throughput: None,
        starts: None,
    };
    if [Part::Idle, Part::Loaded, Part::Starts]
        .iter()
        .any(|part| args.wants(*part))
    {
        let socket = socket(args.engine.as_deref())?;
        Engine::at(&socket).prepare().await?;
        let stage = Stage::with_collectors(1, args.dir.as_deref())?;
        report.filesystem = stage.filesystem;
        let measured = on_stage(stage, stop, async |stage| {
            beside(stage, args, &socket, report).await
        })
        .await;
        let cleared = Engine::at(&socket).clear().await;
        report = measured?;
        cleared?;
    }
    if args.wants(Part::Throughput) {
        let load = LoadArgs {
            collectors: 1,
            duration: Some(args.duration),
            ..LoadArgs::default()
        };
        report.throughput = Some(run_load(&load, stop).await?.events_per_second);
    }
    Ok(report)
}

/// Returns the named socket, or else that of the local Docker Engine.
fn socket(named: Option<&Path>) -> CliResult<PathBuf> {
    let none = |why: String| {
        CliError::usage(
            format!("a collector is measured beside a container engine, and none answers: {why}"),
            "start Docker, name its socket with --engine PATH, or measure `--only throughput`",
        )
    };
    if let Some(path) = named {
        ping_socket(path).map_err(none)?;
        return Ok(path.to_owned());
    }
    match find_docker().map_err(none)? {
        DockerAddress::Socket(path) => Ok(path),
        DockerAddress::Default => match std::env::var("DOCKER_HOST").unwrap_or_default() {
            host if host.is_empty() => Ok("/var/run/docker.sock".into()),
            host => match host.strip_prefix("unix://") {
                Some(path) => Ok(path.into()),
                None => Err(none(format!("DOCKER_HOST={host} is not on this machine"))),
            },
        },
    }
}

async fn beside(
    stage: &mut Stage,
    args: &CollectorArgs,
    socket: &Path,
    mut report: CollectorReport,
) -> CliResult<CollectorReport> {
    stage.start_peers().await?;
    if args.wants(Part::Idle) || args.wants(Part::Loaded) {
        let collector = Watched::start(stage, args, socket, WARM_UP).await?;
        if args.wants(Part::Idle) {
            say!("Measuring: idle, {} s...", args.duration);
            let ((), usage) = Usage::during(collector.daemon.pid(), sleep(args.time())).await;
            report.idle = Some(usage);
        }
        if args.wants(Part::Loaded) {
            report.loaded = Some(loaded(&collector, args, socket).await?);
        }
        collector.daemon.stop().await;
    }
    if args.wants(Part::Loaded) {
        say!("Measuring: the same for a bare reader, {} s...", args.duration);
        let load = load::steady(socket, args.rate, args.time());
        let (done, bare) = BareReader::during(socket, load).await?;
        let emitted = done?.events;
        if bare.events < emitted {
            return Err(CliError::refused(
                format!(
                    "the engine emitted {emitted} events, and a bare reader was told {}",
                    bare.events
                ),
                "see the engine's log",
            ));
        }
        report.bare_reader = Some(bare);
    }
    if args.wants(Part::Starts) {
        report.starts = Some(pairs(stage, args, socket).await?);
    }
    Ok(report)
}

/// The collector that is measured.
struct Watched {
    daemon: Daemon,
    /// The address of the collector's metrics endpoint.
    metrics: String,
}

impl Watched {
    async fn start(stage: &Stage, args: &CollectorArgs, socket: &Path, settle: Duration) -> CliResult<Self> {
        let metrics = free_addresses(1)?.remove(0);
        let mut daemon = stage.start_beside(socket, &metrics, args.gather_ms)?;
        daemon.ready(READY_TIMEOUT).await?;
        sleep(settle).await;
        Ok(Self { daemon, metrics })
    }
}

async fn loaded(collector: &Watched, args: &CollectorArgs, socket: &Path) -> CliResult<Loaded> {
    say!(
        "Measuring: {} events/s of the engine, {} s...",
        args.rate,
        args.duration
    );
    let before = Counted::read(&collector.metrics).await?;
    let load = load::steady(socket, args.rate, args.time());
    let (done, usage) = Usage::during(collector.daemon.pid(), load).await;
    let done = done?;
    let deadline = Instant::now() + DRAIN;
    let after = loop {
        sleep(LOOK).await;
        let after = Counted::read(&collector.metrics).await?;
        if after.events - before.events >= done.events || Instant::now() > deadline {
            break after;
        }
    };
    let events = after.events - before.events;
    if events < done.events {
        return Err(CliError::refused(
            format!(
                "the engine emitted {} events, and {events} became final",
                done.events
            ),
            "run it again with --dir DIR, and see DIR/logs",
        ));
    }
    Ok(Loaded {
        offered_per_second: args.rate,
        emitted_per_second: done.events as f64 / done.seconds,
        emitted: done.events,
        events,
        batches: after.batches - before.batches,
        usage,
        latency_ms: after.latency_ms,
    })
}

/// Times container starts with and without a collector. The order alternates, to cancel drift.
async fn pairs(stage: &Stage, args: &CollectorArgs, socket: &Path) -> CliResult<StartTimes> {
    say!("Measuring: {} pairs of {STARTS} container starts...", args.pairs);
    let mut pairs = Vec::new();
    for pair in 0..args.pairs {
        let (with, without): (Starts, Starts) = match pair % 2 {
            0 => {
                let with = with_collector(stage, args, socket).await?;
                (with, without_collector(stage, socket).await?)
            }
            _ => {
                let without = without_collector(stage, socket).await?;
                (with_collector(stage, args, socket).await?, without)
            }
        };
        pairs.push((with, without));
    }
    Ok(StartTimes::of(&pairs))
}

/// Times container starts beside a collector. The peers are suspended, because in production they run on
/// other machines.
async fn with_collector(stage: &Stage, args: &CollectorArgs, socket: &Path) -> CliResult<Starts> {
    let collector = Watched::start(stage, args, socket, SUBSCRIBED).await?;
    let starts = without_peers(stage, socket).await;
    collector.daemon.stop().await;
    starts
}

async fn without_collector(stage: &Stage, socket: &Path) -> CliResult<Starts> {
    // Wait as long as the half with a collector does.
    sleep(SUBSCRIBED).await;
    without_peers(stage, socket).await
}

async fn without_peers(stage: &Stage, socket: &Path) -> CliResult<Starts> {
    let _paused = stage.pause_peers();
    time_starts(socket, STARTS).await
}
