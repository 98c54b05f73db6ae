//! Digests of files that other tools know.

use crate::error::{CliError, CliResult};
use e2l_ledger::Digest;
use std::fs::File;
use std::path::Path;

/// A file's BLAKE3, as `b3sum` prints it.
///
/// # Errors
/// It cannot be read.
#[expect(
    clippy::disallowed_methods,
    reason = "a file's digest that other tools know has no domain"
)]
pub fn file_digest(path: &Path) -> CliResult<Digest> {
    let mut hasher = blake3::Hasher::new();
    File::open(path)
        .and_then(|file| hasher.update_reader(file).map(|_| ()))
        .map_err(|error| CliError::file("read", path, &error))?;
    Ok(Digest(*hasher.finalize().as_bytes()))
}
