//! Durable storage of a peer, in two RocksDB databases: [`RaftLog`] holds what Raft needs before a block is
//! applied, [`LedgerStore`] holds blocks, state and indexes. Beside them, [`SignerStore`] holds what the peer has signed.
//!
//! Rules of the house: a record carries a checksum over its own place and content; corruption is an error
//! that names the record and the remedy, never "nothing there"; the first write or sync that fails stops all
//! writing for good, because nobody knows any more what is on the disk.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

mod carry_over;
mod check;
mod columns;
mod condemned;
mod database;
mod error;
mod format;
mod intruder;
mod kept;
mod ledger_store;
mod log_node;
mod log_read;
mod log_run;
mod offline;
mod open_databases;
mod options;
mod origins;
mod raft_log;
mod reason;
mod records;
mod repair;
mod seal;
mod set_aside;
mod signer_store;
mod sizes;
mod skeleton_cache;
mod snapshot;
mod state;
mod state_check;
mod syncs;
mod tip_receipts;
mod totals;
mod transactions;
mod view;
mod votes;
mod watermark;
mod write;

pub use condemned::{condemned, is_database};
pub use error::StoreError;
#[doc(hidden)]
pub use intruder::{Intruder, RawRecord};
pub use kept::Kept;
pub use ledger_store::{LedgerStore, Tip};
pub use log_node::{HEADER_RUN_LEVEL, LogNode};
pub use log_run::{LogItem, LogRun, LogValue};
pub use offline::{copy_for_reading, is_in_use};
pub use open_databases::wait_until_closed;
pub use options::StoreOptions;
pub use raft_log::RaftLog;
pub use reason::Reason;
pub use set_aside::{set_aside, what_is_aside};
pub use signer_store::SignerStore;
pub use sizes::StoreSizes;
pub use state_check::StateCheck;
pub use syncs::syncs;
pub use totals::Totals;
pub use view::{BatchPlace, View};
pub use votes::ActorVote;
pub use write::BlockWrite;
