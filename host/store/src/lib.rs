//! A peer's durable storage. This is the only crate that uses RocksDB.
//!
//! - [`LedgerStore`] holds blocks, state, indexes and endorsements. Each [`BlockWrite`] is atomic, and
//!   publishes a new [`View`]: a snapshot through which the ledger is read.
//! - [`RaftLog`] is a second database, with Raft's vote and entries.
//! - [`SignerStore`] is the signer file. It lies outside both databases, so it survives their loss.
//!
//! Records are protected by a checksum over their key and content, or by a Merkle root. Corruption is an
//! error that names the record and the remedy; it is never reported as absence. After a failed write or sync
//! a database refuses all writes, because the content of the disk is then unknown.
//!
//! Each module uses only the earlier ones: `disk`, `records`, `read`, `ledger`, `repair`. The Raft log and
//! the signer file use only `disk`.
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let dir = tempfile::tempdir()?;
//! let log = e2l_store::RaftLog::open(dir.path())?;
//! log.append(&[(1, b"first".to_vec()), (2, b"second".to_vec())])?;
//! log.flush()?;
//! drop(log);
//!
//! let log = e2l_store::RaftLog::open(dir.path())?;
//! assert_eq!(log.entries(2..3)?, [(2, b"second".to_vec())]);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

mod disk;
mod intruder;
mod ledger;
mod raft_log;
mod read;
mod records;
mod repair;
mod signer_store;

pub use disk::counters::{syncs, wait_until_closed};
pub use disk::directory::{condemned, copy_for_reading, is_database, is_in_use, list_set_aside, set_aside};
pub use disk::error::StoreError;
pub use disk::reason::Reason;
#[doc(hidden)]
pub use intruder::{Intruder, RawRecord};
pub use ledger::local_records::Kept;
pub use ledger::options::StoreOptions;
pub use ledger::sizes::StoreSizes;
pub use ledger::store::LedgerStore;
pub use ledger::votes::ActorVote;
pub use ledger::write::BlockWrite;
pub use raft_log::RaftLog;
pub use read::view::{BatchPosition, View};
pub use records::log_node::{HEADER_RUN_LEVEL, LogNode};
pub use records::log_run::{LogItem, LogRun, LogValue};
pub use records::tip::{Tip, Totals};
pub use repair::state_check::StateCheck;
pub use signer_store::SignerStore;
