//! Operations on a database's directory that do not open it: condemning, setting aside and copying.
//!
//! A marker file *condemns* a database: it must be replaced, and never be opened again. The marker is a
//! separate file because a damaged database may accept no more writes. A condemned database is *set aside*,
//! that is, moved away and kept for investigation.

use crate::disk::error::StoreError;
use crate::disk::reason::Reason;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

const NOTE: &str = "condemned";
/// RocksDB's file that names the current manifest, which lists all other files.
const CURRENT: &str = "CURRENT";

/// Marks the database in `dir` as damaged beyond repair, by writing a marker file with the reason. Durable on
/// return.
pub(crate) fn condemn(dir: &Path, why: &str) -> Result<(), StoreError> {
    let write = || {
        let mut file = File::create(dir.join(NOTE))?;
        file.write_all(why.as_bytes())?;
        file.sync_all()?;
        File::open(dir)?.sync_all()
    };
    write().map_err(|error| StoreError::Open {
        dir: dir.to_owned(),
        why: Reason::of_file(&error, dir).during("cannot mark the database as damaged"),
    })
}

/// Returns why the database in `dir` must be replaced instead of opened; `None` if it may be opened.
///
/// # Errors
/// The directory cannot be read. That does not mean that the database is damaged.
pub fn condemned(dir: &Path) -> Result<Option<String>, StoreError> {
    let look = || match std::fs::read(dir.join(NOTE)) {
        Ok(why) => Ok(Some(String::from_utf8_lossy(&why).into_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let lost = !dir.join(CURRENT).try_exists()? && has_data(dir)?;
            Ok(lost.then(|| "its data files exist, but the file CURRENT is missing".to_owned()))
        }
        Err(error) => Err(error),
    };
    look().map_err(|error| unreadable(dir, &error))
}

/// Returns whether `dir` contains a RocksDB database.
///
/// # Errors
/// The directory cannot be read.
pub fn is_database(dir: &Path) -> Result<bool, StoreError> {
    dir.join(CURRENT)
        .try_exists()
        .map_err(|error| unreadable(dir, &error))
}

fn unreadable(dir: &Path, error: &io::Error) -> StoreError {
    StoreError::Open {
        dir: dir.to_owned(),
        why: Reason::of_file(error, dir),
    }
}

/// Returns whether `dir` has RocksDB data files. If the file `CURRENT` is missing, RocksDB would treat the
/// directory as new and delete the data files.
fn has_data(dir: &Path) -> io::Result<bool> {
    let entries = match std::fs::read_dir(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        let extension = path.extension().unwrap_or_default();
        if extension == "sst" || extension == "blob" || extension == "log" {
            return Ok(true);
        }
    }
    Ok(false)
}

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

/// Lists the damaged databases that [`set_aside`] has moved to `into`, sorted by name.
///
/// # Errors
/// The directory cannot be read.
pub fn list_set_aside(into: &Path) -> Result<Vec<PathBuf>, StoreError> {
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

/// Copies the ledger in `dir` into the new directory `into`. Immutable data files are hard-linked if both are
/// on one file system.
///
/// Merely opening a RocksDB database writes to it, so read a copy to leave the original unchanged.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_noted_is_read_and_data_without_a_list_is_damaged() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(condemned(&dir.path().join("none")).unwrap(), None);
        assert_eq!(
            condemned(dir.path()).unwrap(),
            None,
            "an empty directory is a new one"
        );
        std::fs::write(dir.path().join("000004.log"), b"data").unwrap();
        assert!(condemned(dir.path()).unwrap().unwrap().contains("CURRENT"));
        std::fs::write(dir.path().join("CURRENT"), b"MANIFEST-000005").unwrap();
        assert_eq!(condemned(dir.path()).unwrap(), None);
        condemn(dir.path(), "a page is damaged").unwrap();
        assert_eq!(
            condemned(dir.path()).unwrap().as_deref(),
            Some("a page is damaged")
        );
    }

    #[test]
    fn a_directory_that_cannot_be_looked_at_is_not_condemned() {
        let dir = tempfile::tempdir().unwrap();
        // A loop of links fails for every user; what is refused to others is open to root.
        let endless = dir.path().join("endless");
        std::os::unix::fs::symlink(&endless, &endless).unwrap();
        for looked in [condemned(&endless).map(|_| ()), is_database(&endless).map(|_| ())] {
            assert!(!looked.expect_err("it cannot be looked at").is_damage());
        }
    }
}
