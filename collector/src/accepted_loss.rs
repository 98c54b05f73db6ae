//! The actors may go on with a ledger that has lost final batches. A collector follows them only on its operator's word, because
//! lagging and lying peers would look the same.

use crate::saved_changes::SavedChanges;
use crate::spool::SpoolError;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The empty file that an operator creates in the spool's directory.
const FILE: &str = "accept-loss";

/// A sentence for the warnings that repeat when the ledger has lost this collector's batches.
pub const ADVICE: &str =
    "If the actors have given up blocks, see \"Collectors after a loss\" in docs/how-to/recovery.md";

/// The operator's decision.
pub struct AcceptedLoss(PathBuf);

impl AcceptedLoss {
    /// Looks for the file. If it is there, this deletes what the collector has saved of the former ledger.
    ///
    /// # Errors
    /// A file cannot be deleted.
    pub fn find(spool: &Path) -> Result<Option<Self>, SpoolError> {
        let file = spool.join(FILE);
        if !file.exists() {
            return Ok(None);
        }
        remove(&spool.join(SavedChanges::FILE))?;
        Ok(Some(Self(file)))
    }

    /// Deletes the file, so that it counts only once.
    ///
    /// # Errors
    /// It cannot be deleted.
    pub fn use_up(self) -> Result<(), SpoolError> {
        remove(&self.0)
    }
}

fn remove(path: &Path) -> Result<(), SpoolError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(SpoolError::io("delete", path)),
    }
}
