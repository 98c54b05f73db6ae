//! Plain BLAKE3 digests of files, which other tools can check.

use crate::error::{ExportError, Result};
use e2l_ledger::Digest;
use std::fs::File;
use std::path::Path;

/// Returns a file's BLAKE3 digest, as `b3sum` prints it.
///
/// # Errors
/// The file cannot be read.
#[expect(
    clippy::disallowed_methods,
    reason = "a file's digest that other tools know has no domain"
)]
pub fn file_digest(path: &Path) -> Result<Digest> {
    let mut hasher = blake3::Hasher::new();
    File::open(path)
        .and_then(|file| hasher.update_reader(file).map(|_| ()))
        .map_err(|error| ExportError::file("read", path, error))?;
    Ok(Digest(*hasher.finalize().as_bytes()))
}
