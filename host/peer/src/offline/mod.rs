//! Tools that work on a ledger without a running peer. `e2l peer audit` starts each in a process of its own.
//!
//! [`read_ledger`] writes a stopped peer's blocks, and any damage that it finds, to standard output.
//! [`replay`] re-executes blocks from standard input.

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
