//! The presentation of results: numbers, targets and Markdown.

pub mod bars;
pub mod figures;
pub mod markdown;

use e2l_cli::error::{CliError, CliResult};
use std::path::Path;

/// Writes a report.
///
/// # Errors
/// The file cannot be written.
pub fn write_file(path: &Path, text: &str) -> CliResult<()> {
    std::fs::write(path, text).map_err(|error| CliError::file("write", path, &error))
}
