//! Replays 35 days of a hosting company, and times the commands that read them.

use super::console::{PageLoad, usage_page};
use crate::alternatives::duckdb;
use crate::format::write_file;
use crate::probe::process::program;
use crate::stage::network::Stage;
use crate::stage::reading::{Reading, read};
use crate::stage::recording::{FILE, replay};
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::{say, unix_now_nano};
use e2l_ledger::event::Day;
use e2l_usage::DAY;
use serde::Serialize;
use std::path::Path;

const DAYS: i64 = 35;
const PROJECTS: u32 = 200;

const TARIFF: &str = r#"
name = "ci"
version = 1
customer = "user"
currency = "EUR"
recorded_by = "provider"
containers = ["project=ci"]
lines = [{ name = "Run time", per = "second", price = "0.0001" }]
"#;

/// The cost of reading a month. Each command begins with an empty cache, unless it is run again.
#[derive(Debug, Clone, Serialize)]
pub struct MonthReport {
    /// The size of the recording, as `docker events` prints it, in bytes.
    pub recording_bytes: u64,
    /// `e2l usage --by project`.
    pub usage: Reading,
    /// The same in DuckDB, if it is installed.
    pub duckdb: Option<Reading>,
    /// The same on the console's page, if Chromium is installed.
    pub usage_page: Option<PageLoad>,
    /// `e2l usage` again.
    pub usage_again: Reading,
    /// The usage of the project `ci`, which has 40% of the containers.
    pub usage_of_project: Reading,
    /// `e2l events`.
    pub events: Reading,
    /// `e2l export usage`.
    pub export: Reading,
    /// The same again, with nothing new.
    pub export_again: Reading,
    /// The export with `--proofs`.
    pub proven_export: Reading,
    /// Its size in bytes.
    pub proven_export_bytes: u64,
    /// `e2l statement issue` for `ci`.
    pub statement: Reading,
    /// `e2l reconcile` of that statement's rows for each container.
    pub reconcile: Reading,
}

/// Measures a month with so many containers.
///
/// # Errors
/// Something does not start, or a command fails.
pub async fn month(stage: &mut Stage, containers: u32) -> CliResult<MonthReport> {
    stage.start_peers().await?;
    let today = unix_now_nano() / DAY * DAY;
    let days = today - DAYS * DAY..today;
    let recording_bytes = replay(stage, containers, PROJECTS, &days).await?;
    let [from, until] = [days.start, days.end].map(|nano| Day::of(nano).to_string());
    let directory = stage.network.dir.path();
    let again = async |command: &str| read(stage, &Vec::from_iter(command.split(' '))).await;
    let first = async |command: &str| {
        // Before the first command, there is no cache.
        let _ = std::fs::remove_dir_all(directory.join("cache"));
        again(command).await
    };
    write_file(&directory.join("ci.toml"), &format!("from = \"{from}\"{TARIFF}"))?;
    again("tariff propose ci.toml").await?;
    again("tariff agree provider/ci --actor user").await?;

    say!("Reading what ran...");
    let usage = format!("usage --by project --since {from} --until {until}");
    let proven = directory.join("proven");
    Ok(MonthReport {
        recording_bytes,
        usage: first(&usage).await?,
        usage_again: again(&usage).await?,
        duckdb: match program("duckdb") {
            Some(duckdb) => Some(duckdb::usage(&duckdb, directory, FILE, days.end).await?),
            None => None,
        },
        usage_page: match program("chromium") {
            Some(chromium) => Some(usage_page(stage, &chromium, &days).await?),
            None => None,
        },
        usage_of_project: first(&format!("{usage} --of project=ci")).await?,
        events: first(&format!("events --since {from}")).await?,
        export: first("export usage --out export").await?,
        export_again: again("export usage --out export").await?,
        proven_export: first("export usage --proofs --out proven").await?,
        proven_export_bytes: bytes_below(&proven).map_err(|error| CliError::file("read", &proven, &error))?,
        statement: first(&format!("statement issue provider/ci --until {until}")).await?,
        reconcile: {
            again("statement show provider/ci/1 --by-container --out rows.csv").await?;
            first("reconcile rows.csv --statement provider/ci/1").await?
        },
    })
}

fn bytes_below(path: &Path) -> std::io::Result<u64> {
    match path.is_dir() {
        true => path.read_dir()?.map(|entry| bytes_below(&entry?.path())).sum(),
        false => Ok(path.metadata()?.len()),
    }
}
