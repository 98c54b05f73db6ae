//! Files that are replaced as a whole.

use crate::error::{CliError, CliResult};
use std::io::Write;
use std::path::Path;

/// Writes a file in the place of an older one: there is always a whole one, also after a crash.
///
/// # Errors
/// It cannot be written.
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
