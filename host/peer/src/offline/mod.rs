//! Work on ledgers without a peer, in processes of their own that `e2l peer audit` starts: one reads a stopped peer's files
//! and writes what it finds to standard output, one executes blocks from standard input again.

mod reader;
mod replayer;

pub use reader::{OfflineError, read_ledger};
pub use replayer::replay;

use e2l_ledger::Genesis;
use std::path::Path;

/// Reads a genesis that every actor has approved.
fn read_genesis(path: &Path) -> Result<Genesis, OfflineError> {
    crate::base::read_genesis(path).map_err(|error| OfflineError::Genesis(format!("{error:#}")))
}
