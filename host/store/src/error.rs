//! What can go wrong with the disk.

use crate::columns::{MAP, STATE};
use crate::reason::Reason;
use e2l_ledger::Digest;
use std::path::PathBuf;

/// Why the store did not do what was asked.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StoreError {
    /// The database does not open.
    #[error("cannot open the database in {dir}: {why}; {advice}", advice = .why.advice())]
    Open {
        /// Directory of the database.
        dir: PathBuf,
        /// What RocksDB or the system says.
        why: Reason,
    },
    /// Its records have a form that this release does not read.
    #[error(
        "the database in {dir} has format {format}, written by event2ledger {release}, and event2ledger {this} reads format {own}: use \
         that release or a newer one; if none has ever run here somebody has altered it: see docs/how-to/recovery.md",
        this = env!("CARGO_PKG_VERSION")
    )]
    Format {
        /// Directory of the database.
        dir: PathBuf,
        /// The form that it has.
        format: u32,
        /// Who has written it.
        release: String,
        /// The form that this release reads.
        own: u32,
    },
    /// A read failed.
    #[error("cannot read {column} in {dir}: {why}; {advice}; then restart the peer", advice = .why.advice())]
    Read {
        /// Directory of the database.
        dir: PathBuf,
        /// Column family.
        column: &'static str,
        /// What RocksDB says.
        why: Reason,
    },
    /// A write or sync failed, now or before: nothing is written any more until the process is restarted.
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
    /// What is on the disk is not what was written.
    #[error("{column} record `{record}` in {dir} is corrupt: {why}; {remedy}")]
    Corrupt {
        /// Directory of the database.
        dir: PathBuf,
        /// Column family.
        column: &'static str,
        /// Which record: an index, a height, a name.
        record: String,
        /// What does not fit.
        why: String,
        /// What to do next.
        remedy: &'static str,
    },
    /// Raft entries must be appended without gaps or overlaps.
    #[error("Raft entry {given} cannot be appended: the next index of the log is {expected}")]
    NotContiguous {
        /// Index that would fit.
        expected: u64,
        /// Index that was given.
        given: u64,
    },
    /// Entries that were purged are applied for good and cannot be taken back.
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
    /// A block that cannot be the next one; nothing was written. A defect of the caller.
    #[error("block {height} cannot be written: {why}")]
    BadBlock {
        /// Its height.
        height: u64,
        /// What does not fit.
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
    /// Whether what is on the disk is proven not to be what was written, so that trying again is of no use. Any other
    /// error may pass, and leaves the files as they are.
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

    /// The height whose records are damaged or unreadable, where the error is about one.
    pub fn damaged_height(&self) -> Option<u64> {
        let Self::Corrupt { column, record, .. } = self else {
            return None;
        };
        // These columns' records are named so by this crate: `height 5`, `height 5 index 3`, or `5`.
        if !matches!(*column, "headers" | "blocks" | "transactions" | "votes") {
            return None;
        }
        let number = record.strip_prefix("height ").unwrap_or(record);
        number.split(' ').next()?.parse().ok()
    }

    /// A value of the state that is not what the ledger puts there.
    pub fn corrupt_state(key: &e2l_ledger::StateKey, why: String) -> Self {
        Self::Corrupt {
            dir: PathBuf::new(),
            column: STATE,
            record: String::from_utf8_lossy(key.as_bytes()).into_owned(),
            why,
            remedy: "remove this peer's data directory and let it fetch the ledger from the other peers",
        }
    }

    /// A block that must be here, because one above it is, cannot be found.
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
