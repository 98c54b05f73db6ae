//! Copies the ledger of a stopped peer, so that it can be read without changing the original. Merely opening
//! a RocksDB database writes to it.

use crate::error::StoreError;
use crate::reason::Reason;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;

/// Copies the ledger in `dir` into the new directory `into`. Immutable data files are hard-linked if both are
/// on one file system.
///
/// # Errors
/// A peer has the ledger open, it cannot be read, or the copy cannot be written.
pub fn copy_for_reading(dir: &Path, into: &Path) -> Result<(), StoreError> {
    let failed = |error: std::io::Error| StoreError::Open {
        dir: dir.to_owned(),
        why: Reason::of_file(&error, dir),
    };
    if is_in_use(dir).map_err(failed)? {
        return Err(StoreError::Open {
            dir: dir.to_owned(),
            why: Reason::in_use(),
        });
    }
    std::fs::create_dir_all(into).map_err(failed)?;
    for entry in std::fs::read_dir(dir).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let (from, to) = (entry.path(), into.join(entry.file_name()));
        if !entry.file_type().map_err(failed)?.is_file() {
            continue;
        }
        let data = from
            .extension()
            .is_some_and(|extension| extension == "sst" || extension == "blob");
        if !(data && std::fs::hard_link(&from, &to).is_ok()) {
            std::fs::copy(&from, &to).map_err(failed)?;
        }
    }
    Ok(())
}

/// Whether another process has the database open.
///
/// # Errors
/// Its lock file cannot be read.
pub fn is_in_use(dir: &Path) -> std::io::Result<bool> {
    let file = match File::open(dir.join("LOCK")) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        file => file?,
    };
    let mut lock = libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(&file, FcntlArg::F_GETLK(&mut lock))?;
    Ok(lock.l_type != libc::F_UNLCK as libc::c_short)
}
