//! DuckDB adds up each project's run time from a file of `docker events`.

use crate::stage::reading::{Reading, measure};
use e2l_cli::error::CliResult;
use std::path::Path;
use tokio::process::Command;

/// Measures the program `duckdb` on the recording `file` in `directory`. Runs that have not ended count until `until_nano`.
///
/// # Errors
/// The query fails.
pub async fn usage(duckdb: &Path, directory: &Path, file: &str, until_nano: i64) -> CliResult<Reading> {
    let query = format!(
        "SELECT project, count(*) AS starts, sum(coalesce(ended, {until_nano}) - timeNano) / 1e9 AS run_seconds
         FROM (
             SELECT Action, timeNano, Actor.Attributes.\"com.docker.compose.project\" AS project,
                 lead(timeNano) OVER (PARTITION BY Actor.ID ORDER BY timeNano) AS ended
             FROM read_json('{file}') WHERE Action IN ('start', 'die'))
         WHERE Action = 'start' GROUP BY project"
    );
    let mut command = Command::new(duckdb);
    command.args(["-json", "-c", &query]).current_dir(directory);
    Ok(measure(command, &[]).await?.0)
}
