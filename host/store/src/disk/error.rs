//! The error type of all storage operations.

use crate::disk::columns::{MAP, STATE};
use crate::disk::reason::Reason;
use e2l_ledger::Digest;
use std::path::PathBuf;

/// Why a storage operation failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StoreError {
    /// The database does not open.
    #[error("cannot open the database in {dir}: {why}; {advice}", advice = .why.advice())]
    Open {
        /// Directory of the database.
        dir: PathBuf,
        /// The cause, from RocksDB or the operating system.
        why: Reason,
    },
    /// The database has a format version that this release cannot read.
    #[error(
        "the database in {dir} has format {format}, written by event2ledger {release}, and event2ledger {this} reads format {own}: use \
         that release or a newer one; if none has ever run here somebody has altered it: see docs/how-to/recovery.md",
        this = env!("CARGO_PKG_VERSION")
    )]
    Format {
        /// Directory of the database.
        dir: PathBuf,
        /// The database's format version.
        format: u32,
        /// Version of the release that created the database.
        release: String,
        /// The format version that this release reads.
        own: u32,
    },
    /// A read failed.
    #[error("cannot read {column} in {dir}: {why}; {advice}; then restart the peer", advice = .why.advice())]
    Read {
        /// Directory of the database.
        dir: PathBuf,
        /// Column family.
        column: &'static str,
        /// The cause, from RocksDB.
        why: Reason,
    },
    /// This or an earlier write or sync failed. All writes are refused until the process restarts.
    #[error(
        "writing to {dir} has stopped for good because {why}; what was acknowledged before is safe; {advice}; then \
         restart the peer",
        advice = .why.advice()
    )]
    Poisoned {
        /// Directory of the database.
        dir: PathBuf,
        /// The first failure.
        why: Reason,
    },
    /// A record on disk is missing, or differs from what was written.
    #[error("{column} record `{record}` in {dir} is corrupt: {why}; {remedy}")]
    Corrupt {
        /// Directory of the database.
        dir: PathBuf,
        /// Column family.
        column: &'static str,
        /// Identifies the record by its index, height or name.
        record: String,
        /// What is wrong with the record.
        why: String,
        /// What to do next.
        remedy: &'static str,
    },
    /// Raft entries must be appended without gaps or overlaps.
    #[error("Raft entry {given} cannot be appended: the next index of the log is {expected}")]
    NotContiguous {
        /// The next index of the log.
        expected: u64,
        /// Index that was given.
        given: u64,
    },
    /// The Raft log cannot be truncated at an index that is already purged.
    #[error(
        "the Raft log cannot be truncated from index {index}: entries up to {purged} are applied and purged"
    )]
    BelowPurged {
        /// Index that was asked for.
        index: u64,
        /// Last purged index.
        purged: u64,
    },
    /// The ledger has no genesis yet.
    #[error("the ledger in {0} has no genesis yet: initialize it first")]
    NotInitialized(PathBuf),
    /// The directory belongs to another network.
    #[error(
        "the ledger in {dir} belongs to network {stored}, the given genesis is that of {given}: use the \
         right genesis file, or another data directory"
    )]
    OtherGenesis {
        /// Directory of the database.
        dir: PathBuf,
        /// Digest of the stored genesis.
        stored: Digest,
        /// Digest of the given genesis.
        given: Digest,
    },
    /// The caller passed a block that is inconsistent or not the next one. Nothing was written.
    #[error("block {height} cannot be written: {why}")]
    BadBlock {
        /// Height of the block.
        height: u64,
        /// What is wrong with the block.
        why: String,
    },
    /// The signer file cannot be read, trusted or written.
    #[error("cannot use the signer file {path}: {why}")]
    SignerFile {
        /// The file.
        path: PathBuf,
        /// What is wrong, and what to do.
        why: String,
    },
}

impl StoreError {
    /// Returns whether the error proves that data on disk is damaged, so that retrying is useless. Any other
    /// error may be transient, and leaves the files as they are.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Corrupt { .. } => true,
            Self::Open { why, .. } | Self::Read { why, .. } => why.proves_damage(),
            _ => false,
        }
    }

    /// Whether the state or its Merkle map is damaged. Only executing all blocks again repairs that.
    pub fn is_state_damage(&self) -> bool {
        matches!(self, Self::Corrupt { column, .. } | Self::Read { column, .. } if [STATE, MAP].contains(column))
            && self.is_damage()
    }

    /// Returns the height of the block whose records are corrupt, if the error concerns one block.
    pub fn damaged_height(&self) -> Option<u64> {
        let Self::Corrupt { column, record, .. } = self else {
            return None;
        };
        // This crate names these columns' records `height 5`, `height 5 index 3`, or `5`.
        if !matches!(*column, "headers" | "blocks" | "transactions" | "votes") {
            return None;
        }
        let number = record.strip_prefix("height ").unwrap_or(record);
        number.split(' ').next()?.parse().ok()
    }

    /// Builds the error for a state value that is malformed.
    pub fn corrupt_state(key: &e2l_ledger::StateKey, why: String) -> Self {
        Self::Corrupt {
            dir: PathBuf::new(),
            column: STATE,
            record: String::from_utf8_lossy(key.as_bytes()).into_owned(),
            why,
            remedy: "remove this peer's data directory and let it fetch the ledger from the other peers",
        }
    }

    /// Builds the error for a block that is missing although later blocks exist.
    pub fn missing_block(height: u64) -> Self {
        Self::Corrupt {
            dir: PathBuf::new(),
            column: "blocks",
            record: height.to_string(),
            why: "it is missing, and blocks above it are here".to_owned(),
            remedy: "remove this peer's data directory and let it fetch the ledger from the other peers",
        }
    }
}
