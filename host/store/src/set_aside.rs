//! Moves a damaged database out of the way. It is kept for investigation, and never used as a ledger again.

use crate::error::StoreError;
use crate::reason::Reason;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// Moves `dir` to `into/name`, and returns the new path. Durable on return. No process may have the database
/// open.
///
/// # Errors
/// It cannot be moved, as when `into` is on another file system.
pub fn set_aside(dir: &Path, into: &Path, name: &str) -> Result<PathBuf, StoreError> {
    let failed = |error: io::Error| StoreError::Open {
        dir: dir.to_owned(),
        why: Reason::of_file(&error, into).during(&format!("it cannot be set aside in {}", into.display())),
    };
    std::fs::create_dir_all(into).map_err(failed)?;
    let target = into.join(name);
    std::fs::rename(dir, &target).map_err(failed)?;
    for parent in [dir.parent(), Some(into)].into_iter().flatten() {
        File::open(parent)
            .and_then(|parent| parent.sync_all())
            .map_err(failed)?;
    }
    Ok(target)
}

/// Lists the databases that were set aside in `into`, sorted by name.
///
/// # Errors
/// The directory cannot be read.
pub fn what_is_aside(into: &Path) -> Result<Vec<PathBuf>, StoreError> {
    let look = || match std::fs::read_dir(into) {
        // Nothing was ever set aside.
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries?.map(|entry| Ok(entry?.path())).collect(),
    };
    let mut found: Vec<PathBuf> = look().map_err(|error: io::Error| StoreError::Open {
        dir: into.to_owned(),
        why: Reason::of_file(&error, into),
    })?;
    found.sort();
    Ok(found)
}
