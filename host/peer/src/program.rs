//! The command line of `e2l-peer`.

use crate::base::{Engine, PeerOptions};
use crate::daemon::{Ended, GRACE, serve};
use crate::doctor::doctor;
use crate::integrity::Step;
use crate::offline::{read_ledger, replay};
use crate::releases::take_over;
use anyhow::{Context, Result};
use clap::Parser;
use e2l_daemon::{ask_health, exit_code, start_log};
use e2l_store::wait_until_closed;
use jiff::Timestamp;
use std::ffi::{OsStr, OsString};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

/// Stack size of a subcommand's thread, in bytes: the least that contracts need.
const TOOL_STACK: usize = e2l_runtime::REQUIRED_STACK_BYTES;

/// Orders, executes, endorses and serves the ledger for one actor.
#[derive(Parser)]
#[command(name = "e2l-peer", version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    tool: Option<Tool>,
    /// Settings; the variables E2L_PEER_* override them [default: peer.toml, if there is one]
    #[arg(long, global = true, value_name = "FILE", env = "E2L_PEER_CONFIG")]
    config: Option<PathBuf>,
    /// Stop when standard input closes, so that no peer outlives the program that started it.
    #[arg(long)]
    exit_with_parent: bool,
    /// Accept blocks that are dated up to this time, such as 2027-01-31T12:00:00Z. For when another peer's
    /// clock was ahead, or a block looks backdated, and nothing becomes final: see docs/how-to/alarms.md.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    accept_time: Option<i64>,
}

impl Arguments {
    /// Returns the command-line options to pass on if another `e2l-peer` program takes over.
    fn lasting(&self) -> Vec<OsString> {
        let config = self.config.iter();
        let mut options = Vec::from_iter(config.flat_map(|file| ["--config".into(), file.into()]));
        options.extend(
            self.exit_with_parent
                .then(|| OsString::from("--exit-with-parent")),
        );
        if let Some(nano) = self.accept_time {
            options.push(format!("--accept-time={}", e2l_reader::rfc3339(nano)).into());
        }
        options
    }
}

/// Parses an RFC 3339 time into nanoseconds since the Unix epoch.
fn parse_time(text: &str) -> Result<i64, &'static str> {
    let time = text.parse::<Timestamp>().ok();
    time.and_then(|time| i64::try_from(time.as_nanosecond()).ok())
        .ok_or("write a time before the year 2262, such as 2027-01-31T12:00:00Z")
}

/// The subcommands, which do not run the daemon.
#[derive(clap::Subcommand)]
enum Tool {
    /// Ask the running peer whether it is healthy; needs `metrics.listen`
    Health,
    /// Check settings, keys, certificate, disk, ports, the other peers and the clock
    Doctor,
    /// Print the engine that this release executes contracts with
    Engine,
    /// Write the blocks of a stopped peer's ledger to standard output
    #[command(hide = true)]
    ReadLedger {
        #[arg(long)]
        data_dir: PathBuf,
        #[arg(long)]
        genesis: PathBuf,
    },
    /// Execute blocks from standard input again
    #[command(hide = true)]
    Replay {
        #[arg(long)]
        genesis: PathBuf,
        #[arg(long)]
        chaincode_dir: PathBuf,
    },
    /// Do a stopped peer's part in one step of `e2l network resume`
    #[command(hide = true)]
    Resume { step: Step },
}

impl Tool {
    fn run(self, config: Option<&Path>, engine: &Engine) -> Result<()> {
        let mut output = std::io::BufWriter::new(std::io::stdout().lock());
        match self {
            Self::Health => {
                let answer = ask_health(&PeerOptions::load(config)?.metrics);
                Ok(writeln!(output, "{}", answer.map_err(anyhow::Error::msg)?)?)
            }
            Self::Doctor => doctor(config),
            Self::Engine => Ok(writeln!(output, "{}", serde_json::to_string(engine.profile())?)?),
            Self::Resume { step } => step.run(
                &PeerOptions::load(config)?,
                &mut std::io::stdin().lock(),
                &mut output,
            ),
            Self::ReadLedger { data_dir, genesis } => Ok(read_ledger(&data_dir, &genesis, &mut output)?),
            Self::Replay {
                genesis,
                chaincode_dir,
            } => Ok(replay(
                &genesis,
                &chaincode_dir,
                &mut std::io::stdin().lock(),
                &mut output,
            )?),
        }
    }
}

/// Runs `e2l-peer` with the process's command line and the execution engine `engine`.
///
/// Returns a failure code if the peer cannot start, or had to stop to avoid losing or corrupting data.
pub fn program(engine: Engine) -> ExitCode {
    exit_code(run(engine))
}

fn run(engine: Engine) -> Result<()> {
    e2l_runtime::serve_trials();
    let (arguments, engine) = (Arguments::parse(), Arc::new(engine));
    if let Some(tool) = arguments.tool {
        // Contracts need a deep stack.
        let thread = std::thread::Builder::new()
            .stack_size(TOOL_STACK)
            .spawn(move || tool.run(arguments.config.as_deref(), &engine))?;
        let done = thread.join().map_err(|_| anyhow::anyhow!("the tool panicked"))?;
        wait_until_closed(GRACE);
        return done;
    }
    let mut options = PeerOptions::load(arguments.config.as_deref())?;
    options.engine = engine.clone();
    options.accept_time_nano = arguments.accept_time;
    let log = start_log(&options.log)?;
    let Ended { result, was_asked } = serve(&options, arguments.exit_with_parent)?;
    let Some(demanded) = engine.demanded().filter(|_| !was_asked) else {
        return result;
    };
    tracing::warn!(%demanded, "the network executes with another engine: the release that has it takes over, if it is installed");
    drop(log);
    let lasting = arguments.lasting();
    let again: Vec<&OsStr> = lasting.iter().map(OsString::as_os_str).collect();
    match take_over(&options.releases, demanded, &again) {
        Some(error) => Err(error).context("the release that has the network's engine cannot be started"),
        None => result,
    }
}
