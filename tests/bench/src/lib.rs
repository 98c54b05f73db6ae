//! The benchmark, `e2l bench`: the whole path, measured: collectors, three peers, TLS, fsync, all as separate processes on
//! this machine. It is a program of its own, `e2l-bench`, so that nobody has to build it to run event2ledger.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod accounts;
mod args;
mod bars;
mod chart;
mod collector;
mod collector_stats;
mod disk;
mod failover;
mod figures;
mod histogram;
mod idle;
mod markdown;
mod measure;
mod month;
mod proc;
mod proof_cost;
mod reads;
mod report;
mod restart;
mod sampler;
mod scrape;
mod signed_chain;
mod stage;
mod suite;
mod svg;
mod swarm;
mod swarm_member;
mod tables;
mod threads;
mod timeline;

pub use args::{BenchArgs, BenchCommand, LoadArgs};
pub use suite::SuiteArgs;

use clap::Parser;
use e2l_cli::demo::StopSignal;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::output::Format;
use e2l_cli::run_program;
use e2l_cli::say;
use report::Report;
use stage::Stage;
use std::path::Path;
use std::process::ExitCode;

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
    if let Some(path) = &args.load.svg {
        write_file(path, &report.chart())?;
        say!("\nthe chart is in {}", path.display());
    }
    if let Some(directory) = &args.load.dir {
        say!("\nnetwork, ledgers and logs are in {}", directory.display());
    }
    report.judge()
}

/// Measures one load on a new network.
async fn run_load(args: &LoadArgs, stop: &StopSignal) -> CliResult<Report> {
    on_stage(Stage::build(args)?, stop, async |stage| {
        measure::measure(stage, args).await
    })
    .await
}

/// Runs a scenario, and then stops the network, also after a failure or a signal.
async fn on_stage<T>(
    mut stage: Stage,
    stop: &StopSignal,
    run: impl AsyncFnOnce(&mut Stage) -> CliResult<T>,
) -> CliResult<T> {
    let result = tokio::select! {
        result = run(&mut stage) => result,
        () = stop.wait() => Err(CliError::refused("the benchmark was stopped", "let it run to its end")),
    };
    let killed = stage.stop().await;
    let result = result?;
    if killed.is_empty() {
        return Ok(result);
    }
    Err(CliError::refused(
        format!("{} did not stop as it should", killed.join(", ")),
        "run it again with --dir DIR, and see DIR/logs",
    ))
}

fn write_file(path: &Path, text: &str) -> CliResult<()> {
    std::fs::write(path, text).map_err(|error| CliError::file("write", path, &error))
}

impl Report {
    /// Throughput and latency over time, as SVG.
    fn chart(&self) -> String {
        let title = format!("event2ledger: {}", self.load);
        let subtitle = format!(
            "{} events, {} CPUs for all processes; final on all peers {}/s; latency p50 {} ms, p99 {} ms",
            figures::grouped(self.events),
            self.cpus,
            figures::figure(self.events_per_second),
            figures::figure(self.latency_ms.p50),
            figures::figure(self.latency_ms.p99)
        );
        chart::chart(title, subtitle, &self.timeline)
    }
}
