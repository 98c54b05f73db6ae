//! Writes proof files.

use crate::error::{CliError, CliResult};
use crate::files::replace::replace_file;
use crate::output::quoted;
use e2l_ledger::proof::Anchor;
use e2l_reader::proof_file::ProofFile;
use std::io::Write;
use std::path::Path;

/// Extends [`ProofFile`] with checking and writing to disk.
pub trait ProofOutput {
    /// Checks that `e2l verify` will accept this file. Call it before the file is written.
    ///
    /// # Errors
    /// The file does not verify from the genesis of `anchor` alone.
    fn check_complete(&self, anchor: &Anchor) -> CliResult<()>;

    /// Writes a new file.
    ///
    /// # Errors
    /// The file exists, or cannot be written.
    fn write(&self, path: &Path) -> CliResult<()>;

    /// Replaces a file atomically.
    ///
    /// # Errors
    /// The file cannot be written.
    fn replace(&self, path: &Path) -> CliResult<()>;
}

impl ProofOutput for ProofFile {
    fn check_complete(&self, anchor: &Anchor) -> CliResult<()> {
        self.verify(anchor).map(drop).map_err(|error| {
            CliError::not_proven(
                format!("`e2l verify` would refuse this proof: {}", quoted(error)),
                "try again, or ask another actor's peer with --actor NAME",
            )
        })
    }

    fn write(&self, path: &Path) -> CliResult<()> {
        let text = text(self)?;
        let file = std::fs::File::options().write(true).create_new(true).open(path);
        let mut file = file.map_err(|error| CliError::file("write", path, &error))?;
        file.write_all(text.as_bytes()).map_err(|error| {
            // Remove the partial file, or the next attempt would fail because the file exists.
            let _ = std::fs::remove_file(path);
            CliError::file("write", path, &error)
        })
    }

    fn replace(&self, path: &Path) -> CliResult<()> {
        replace_file(path, text(self)?.as_bytes())
    }
}

fn text(file: &ProofFile) -> CliResult<String> {
    let text = serde_json::to_string_pretty(file);
    Ok(text.map_err(|error| CliError::usage(error, "report this as a defect"))? + "\n")
}
