//! The marker file that *condemns* a database: it must be replaced, and never be opened again.
//!
//! It is a separate file because a damaged database may accept no more writes. It moves with the directory
//! when that is set aside.

use crate::error::StoreError;
use crate::reason::Reason;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

const NOTE: &str = "condemned";
/// RocksDB's file that names the current manifest, which lists all other files.
const CURRENT: &str = "CURRENT";

/// Writes the marker file into `dir`, with the reason. Durable on return.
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

/// Returns why the database in `dir` must be set aside instead of opened; `None` if it may be opened.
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
    look().map_err(|error| unseen(dir, &error))
}

/// Returns whether `dir` contains a RocksDB database.
///
/// # Errors
/// The directory cannot be read.
pub fn is_database(dir: &Path) -> Result<bool, StoreError> {
    dir.join(CURRENT)
        .try_exists()
        .map_err(|error| unseen(dir, &error))
}

fn unseen(dir: &Path, error: &io::Error) -> StoreError {
    StoreError::Open {
        dir: dir.to_owned(),
        why: Reason::of_file(error, dir),
    }
}

/// Returns whether `dir` has RocksDB data files. Without the file `CURRENT`, RocksDB would treat the
/// directory as new and delete them.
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
