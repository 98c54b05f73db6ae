//! Atomic replacement of files.

use crate::error::{CliError, CliResult};
use std::io::Write;
use std::path::Path;

/// Atomically replaces a file, so that even a crash leaves either the old or the new content.
///
/// # Errors
/// The file cannot be written.
pub fn replace_file(path: &Path, bytes: &[u8]) -> CliResult<()> {
    let directory = match path.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    let write = || {
        let mut file = tempfile::NamedTempFile::new_in(directory)?;
        file.write_all(bytes)?;
        file.as_file().sync_all()?;
        file.persist(path).map_err(|error| error.error)?;
        Ok(())
    };
    write().map_err(|error: std::io::Error| CliError::file("write", path, &error))
}
