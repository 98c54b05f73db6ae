//! `e2l bench suite`: runs all scenarios one after the other, and writes their reports to one directory.

mod loads;
mod scenarios;

use crate::format::markdown::{Row, table};
use crate::format::write_file;
use crate::load::measure::run_load;
use crate::load::report::Report;
use crate::probe::process::{cpus, load_average};
use crate::stage::load_args::LoadArgs;
use crate::stage::network::Stage;
use crate::stage::network::on_stage;
use clap::ValueEnum;
use e2l_cli::contracts::file::ContractFile;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::say;
use e2l_devnet::StopSignal;
use serde::Serialize;
use std::io::Write;
use std::path::{Path, PathBuf};

/// Name of the table's file.
const TABLE: &str = "report.md";
/// The table's placeholder for a figure that needs a missing program.
const NOT_INSTALLED: &str = "not installed";

/// What the suite measures.
#[derive(Debug, Clone, clap::Args)]
pub struct SuiteArgs {
    /// Small numbers, to see that it works: its figures say nothing
    #[arg(long)]
    pub quick: bool,
    /// Where the reports go: a new or empty directory
    #[arg(long, value_name = "DIR", default_value = "e2l-bench")]
    pub out: PathBuf,
    /// Only these parts, separated by commas
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    pub only: Vec<Part>,
    /// Runs of each load; the table has the median
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=9))]
    pub runs: Option<u32>,
    /// Seconds of each load [default: 60; quick: 3]
    #[arg(long, value_name = "SECS", value_parser = clap::value_parser!(u64).range(1..))]
    pub duration: Option<u64>,
    /// Leaders that are killed [default: 20; quick: 1]
    #[arg(long, value_name = "N")]
    pub kills: Option<u32>,
    /// Containers of the part `growth`, and events that a peer misses [default: 1000000; quick: 2000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(10..))]
    pub events: Option<u64>,
    /// Customers of the parts `month` and `customers`, with 50 containers each [default: 1000; quick: 5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(2..=100_000))]
    pub customers: Option<u32>,
    /// Keep the networks of the parts `month` and `customers` below this new directory
    #[arg(long, value_name = "DIR")]
    pub keep: Option<PathBuf>,
}

/// A part of the suite.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Part {
    /// Saturation and fixed rates, beside PostgreSQL.
    Loads,
    /// CPU time per event as the number of containers grows, beside PostgreSQL.
    Growth,
    /// Peers without any load.
    Idle,
    /// Time and memory of reading a month, beside `duckdb` and in `chromium`, if they are on the PATH.
    Month,
    /// The import of customers, their portal, and their month-end.
    Customers,
    /// Catching up and starting, with a new container in each event.
    Restart,
    /// Leaders that are killed.
    Failover,
}

/// The sizes of the scenarios, from the options and their defaults.
struct Sizes {
    runs: u32,
    seconds: u64,
    kills: u32,
    events: u64,
    customers: u32,
}

impl SuiteArgs {
    fn sizes(&self) -> Sizes {
        let pick = |quick: u64, full: u64| if self.quick { quick } else { full };
        Sizes {
            runs: self.runs.unwrap_or(1),
            seconds: self.duration.unwrap_or(pick(3, 60)),
            kills: self.kills.unwrap_or(if self.quick { 1 } else { 20 }),
            events: self.events.unwrap_or(pick(2000, 1_000_000)),
            customers: self.customers.unwrap_or(if self.quick { 5 } else { 1000 }),
        }
    }
}

/// Runs the requested parts. A failed part is noted in the table, and the others still run.
///
/// # Errors
/// The directory cannot be used; something failed; the suite was stopped.
pub async fn run(args: &SuiteArgs, stop: &StopSignal) -> CliResult<()> {
    // Report a wrong `E2L_CHAINCODE` once, rather than in every part.
    ContractFile::find(None)?;
    new_directory(&args.out)?;
    let mut suite = Suite {
        args,
        sizes: args.sizes(),
        stop,
        rows: Vec::new(),
        failures: Vec::new(),
    };
    for part in Part::value_variants() {
        if args.only.is_empty() || args.only.contains(part) {
            suite.part(*part).await?;
        }
    }
    suite.end()
}

fn new_directory(path: &Path) -> CliResult<()> {
    std::fs::create_dir_all(path).map_err(|error| CliError::file("create", path, &error))?;
    let mut entries = std::fs::read_dir(path).map_err(|error| CliError::file("read", path, &error))?;
    if entries.next().is_none() {
        return Ok(());
    }
    Err(CliError::usage(
        format!("{} is not empty", path.display()),
        "name a new directory with --out DIR",
    ))
}

struct Suite<'a> {
    args: &'a SuiteArgs,
    sizes: Sizes,
    stop: &'a StopSignal,
    rows: Vec<Row>,
    failures: Vec<String>,
}

impl Suite<'_> {
    async fn part(&mut self, part: Part) -> CliResult<()> {
        match part {
            Part::Loads => self.loads().await,
            Part::Growth => self.growth().await,
            Part::Idle => self.idle().await,
            Part::Month => self.month().await,
            Part::Customers => self.customers().await,
            Part::Restart => self.restart().await,
            Part::Failover => self.failover().await,
        }
    }

    fn show(&mut self, what: impl Into<String>, measured: impl Into<String>) {
        self.rows.push(Row::shown(what, measured));
    }

    /// Runs a load `--runs` times, and returns the median run by `key`. Returns `None` if all runs failed.
    async fn median(
        &mut self,
        name: &str,
        args: &LoadArgs,
        key: impl Fn(&Report) -> f64,
    ) -> CliResult<Option<Report>> {
        let mut reports = Vec::new();
        for run in 1..=self.sizes.runs {
            let name = if self.sizes.runs == 1 {
                name.to_owned()
            } else {
                format!("{name}-{run}")
            };
            say!("\n== {name}");
            let report = run_load(args, self.stop).await;
            let Some(report) = self.note(&name, report)? else {
                continue;
            };
            if let Err(error) = report.judge() {
                self.fail(&name, &error);
            }
            reports.push(report);
        }
        reports.sort_by(|a, b| key(a).total_cmp(&key(b)));
        let middle = reports.len() / 2;
        Ok(reports.into_iter().nth(middle))
    }

    /// Runs a scenario on its own network. Returns `None` if it failed.
    async fn scenario<T: Serialize>(
        &mut self,
        name: &str,
        stage: CliResult<Stage>,
        run: impl AsyncFnOnce(&mut Stage) -> CliResult<T>,
    ) -> CliResult<Option<T>> {
        say!("\n== {name}");
        let measured = match stage {
            Ok(stage) => on_stage(stage, self.stop, run).await,
            Err(error) => Err(error),
        };
        self.note(name, measured)
    }

    /// Writes a report, or notes why there is none.
    fn note<T: Serialize>(&mut self, name: &str, measured: CliResult<T>) -> CliResult<Option<T>> {
        match measured {
            Ok(report) => {
                let json = serde_json::to_string_pretty(&report).map_err(|error| {
                    CliError::usage(format!("cannot write {name} as JSON: {error}"), "report this")
                })?;
                write_file(&self.path(name, "json"), &json)?;
                Ok(Some(report))
            }
            Err(error) if self.stop.is_set() => Err(error),
            Err(error) => {
                self.fail(name, &error);
                Ok(None)
            }
        }
    }

    fn fail(&mut self, name: &str, error: &CliError) {
        say!("{name}: {error}");
        self.failures.push(name.to_owned());
        self.rows.push(Row::demanded(
            name,
            format!("failed: {error}"),
            "no failure",
            false,
        ));
    }

    fn path(&self, name: &str, extension: &str) -> PathBuf {
        self.args.out.join(format!("{name}.{extension}"))
    }

    /// Writes the table.
    fn end(self) -> CliResult<()> {
        let warning = match self.args.quick {
            true => "**Quick: small numbers, which show that it works and say nothing about speed.**\n\n",
            false => "",
        };
        let load = load_average().map_or_else(|| "unknown".to_owned(), |load| format!("{load:.2}"));
        let text = format!(
            "# event2ledger {}, measured\n\n{warning}All processes share {} CPUs. {} run(s) of each load, {} s each; 3 \
             collectors and short-lived containers where nothing else is said; the table has the median run. Load average at \
             the end {load}; each run's own load before it is in its JSON as `load_before`.\n\n{}",
            env!("CARGO_PKG_VERSION"),
            cpus(),
            self.sizes.runs,
            self.sizes.seconds,
            table(&self.rows)
        );
        write_file(&self.args.out.join(TABLE), &text)?;
        writeln!(std::io::stdout(), "{text}")?;
        if self.failures.is_empty() {
            return Ok(());
        }
        Err(CliError::refused(
            format!("{} failed", self.failures.join(", ")),
            "see the table; run it again with --only and --keep DIR, or one load with `e2l bench --dir DIR`, and see DIR/logs",
        ))
    }
}
