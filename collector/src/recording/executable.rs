//! Identifies the running executable by its digest.

use e2l_ledger::Digest;
use std::io;

/// Returns the BLAKE3 digest of the running executable, as `b3sum` prints it. It proves nothing about a
/// dishonest host, whose owner can report any digest.
///
/// # Errors
/// `/proc/self/exe` cannot be read.
#[expect(
    clippy::disallowed_methods,
    reason = "a file's digest that other tools know has no domain"
)]
pub fn executable_digest() -> io::Result<Digest> {
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(std::fs::File::open("/proc/self/exe")?)?;
    Ok(Digest(*hasher.finalize().as_bytes()))
}
