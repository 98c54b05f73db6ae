//! `e2l-collector`: the sidecar beside a container engine.

use anyhow::Result;
use clap::Parser;
use e2l_collector::privileges::{become_user, is_root};
use e2l_collector::recording::compile_into;
use e2l_collector::source::{ReplayPace, SourceSpec};
use e2l_collector::{CollectorOptions, collect, doctor};
use e2l_daemon::{ask_health, exit_code, start_log};
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

/// Many small objects are allocated on one thread and freed on another, which the system's allocator does
/// slowly.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Reads a container engine's events, signs them and brings them to the ledger.
#[derive(Parser)]
#[command(name = "e2l-collector", version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    tool: Option<Tool>,
    /// Settings; the variables E2L_COLLECTOR_* override them [default: collector.toml, if there is one]
    #[arg(long, global = true, value_name = "FILE", env = "E2L_COLLECTOR_CONFIG")]
    config: Option<PathBuf>,
    /// Where events come from: docker, podman, containerd or kubernetes, each also with :PATH of a socket, replay:FILE or
    /// synthetic [default: as configured].
    #[arg(long, value_name = "SOURCE")]
    source: Option<SourceSpec>,
    /// How fast a recording is replayed [default: instant].
    #[arg(long, value_enum)]
    replay_pace: Option<ReplayPace>,
    /// End once the source has ended and everything is final.
    #[arg(long)]
    exit_when_done: bool,
    /// Stop when standard input closes, so that no collector outlives the program that started it.
    #[arg(long)]
    exit_with_parent: bool,
    /// Compile the component on standard input into this directory, and exit. The collector runs this as a
    /// child process.
    #[arg(long, value_name = "DIR", hide = true)]
    compile_into: Option<PathBuf>,
}

/// Subcommands of `e2l-collector`.
#[derive(clap::Subcommand)]
enum Tool {
    /// Ask the running collector whether it is healthy; needs `metrics.listen`
    Health,
    /// Check settings, disk, the container engine, token or certificate, the peers and the clock
    Doctor,
}

fn main() -> ExitCode {
    exit_code(run(Arguments::parse()))
}

fn run(arguments: Arguments) -> Result<()> {
    if let Some(directory) = &arguments.compile_into {
        return Ok(compile_into(directory)?);
    }
    let config = arguments.config.as_deref();
    match arguments.tool {
        Some(Tool::Doctor) => return doctor(config),
        Some(Tool::Health) => {
            let answer = ask_health(&CollectorOptions::load(config)?.metrics).map_err(anyhow::Error::msg)?;
            return Ok(writeln!(std::io::stdout(), "{answer}")?);
        }
        None => {}
    }
    let mut options = CollectorOptions::load(config)?;
    options.source = arguments.source.unwrap_or(options.source);
    options.replay_pace = arguments.replay_pace.unwrap_or(options.replay_pace);
    options.exit_when_done |= arguments.exit_when_done;
    if let Some(user) = &options.user {
        become_user(user, &options.source)?;
    }
    let _log = start_log(&options.log)?;
    if is_root() && options.user.is_none() {
        tracing::warn!(
            "this collector runs as root and needs none of root's powers: name a `user` in its configuration"
        );
    }
    collect(options, arguments.exit_with_parent)
}
