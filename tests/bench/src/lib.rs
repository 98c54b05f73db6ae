//! The benchmark, `e2l bench`. It measures the whole path on this machine: collectors and three peers as separate
//! processes, with TLS and fsync. It is a program of its own, `e2l-bench`, so that nobody has to build it to run
//! event2ledger.
//!
//! Each room uses only those above it:
//!
//! | room | holds |
//! |---|---|
//! | `probe` | raw measurements: `/proc`, disks, metrics, latencies |
//! | `format` | numbers, targets and Markdown |
//! | `stage` | the network under test, its load, and the sampling of both |
//! | `load` | one load and its report: plain `e2l bench` |
//! | `alternatives` | the same work in PostgreSQL and DuckDB |
//! | `scenarios` | idle peers, a month's reads, customers, restart and failover |
//! | `collector` | `e2l bench collector` |
//! | `suite` | `e2l bench suite`: all loads and scenarios |

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod alternatives;
mod collector;
mod format;
mod load;
mod probe;
mod scenarios;
mod stage;
mod suite;

use crate::collector::CollectorArgs;
use crate::load::measure::run_load;
use clap::Parser;
use e2l_cli::error::CliResult;
use e2l_cli::output::Format;
use e2l_cli::{run_program, say};
use e2l_devnet::StopSignal;
use std::process::ExitCode;

pub use stage::load_args::LoadArgs;
pub use suite::SuiteArgs;

/// What is measured.
#[derive(Debug, Clone, clap::Args)]
#[command(args_conflicts_with_subcommands = true, disable_help_subcommand = true)]
pub struct BenchArgs {
    /// More than one load.
    #[command(subcommand)]
    pub command: Option<BenchCommand>,
    /// One load.
    #[command(flatten)]
    pub load: LoadArgs,
}

/// More than one load.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum BenchCommand {
    /// Measure everything, one after the other, and write a directory of reports
    Suite(SuiteArgs),
    /// Measure what one collector costs beside this machine's Docker Engine, and how much it can take
    Collector(CollectorArgs),
}

/// Measure throughput, latency, CPU, memory and disk on a private network
#[derive(Debug, Parser)]
#[command(name = "e2l bench", bin_name = "e2l bench", version, max_term_width = 100)]
struct Arguments {
    #[command(flatten)]
    bench: BenchArgs,
    /// Output format [env: E2L_OUTPUT; default: table]
    #[arg(short, long, global = true, value_enum, value_name = "FORMAT")]
    output: Option<Format>,
    /// Say on standard error what happens inside: -v, -vv
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    verbose: u8,
}

/// Runs the benchmark that the process was called with.
pub fn main() -> ExitCode {
    let arguments = Arguments::parse();
    run_program(arguments.verbose, arguments.output, async |format| {
        run(&arguments.bench, format).await
    })
}

/// Builds a private network, measures it and stops it.
///
/// # Errors
/// Something does not start, the peers do not agree at the end, or not every event is on every ledger.
async fn run(args: &BenchArgs, format: Format) -> CliResult<()> {
    let stop = StopSignal::new(None)?;
    match &args.command {
        Some(BenchCommand::Suite(suite)) => return suite::run(suite, &stop).await,
        Some(BenchCommand::Collector(parts)) => {
            let report = collector::run(parts, &stop).await?;
            return report.print(format);
        }
        None => {}
    }
    args.load.check()?;
    let report = run_load(&args.load, &stop).await?;
    report.print(format)?;
    if let Some(directory) = &args.load.dir {
        say!("\nnetwork, ledgers and logs are in {}", directory.display());
    }
    report.judge()
}
