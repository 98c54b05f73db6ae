//! Kinds of damage, and the checks that find damage in a block.

use super::Integrity;
use crate::chain::{BlockReadError, Chain, NoProof, check_block};
use e2l_ledger::{Block, Digest, StateKey};
use e2l_store::StoreError;
use std::fmt;

/// Why an integrity check did not pass.
#[derive(Debug)]
pub enum Fault {
    /// A record is damaged: which one, and how.
    Damage(Damaged, String),
    /// A record cannot be read now, which does not prove damage.
    Unread(String),
}

impl Fault {
    /// Classifies a store error that occurred while reading `what`. If the error names a block, that block is
    /// the damaged record.
    pub fn of(error: &StoreError, what: Damaged) -> Self {
        if !error.is_damage() {
            return Self::Unread(error.to_string());
        }
        let what = error.damaged_height().map_or(what, Damaged::Block);
        Self::Damage(what, error.to_string())
    }

    /// Reports damage for repair. A read failure is only logged.
    pub fn report(self, integrity: &Integrity) {
        match self {
            Self::Damage(what, why) => integrity.report(Damage {
                what,
                found_by: "scrub",
                why,
            }),
            Self::Unread(why) => tracing::warn!(why, "the ledger cannot be checked now"),
        }
    }
}

/// Verifies a block, its votes and its index entries.
///
/// # Errors
/// A record is damaged, or cannot be read now.
pub fn scrub_block(chain: &Chain, height: u64) -> Result<(), Fault> {
    match check_block(chain, height) {
        Ok(Some(block)) => check_index_entries(chain, &block),
        Ok(None) => Ok(()),
        Err(BlockReadError::Damaged { height, why }) => Err(Fault::Damage(Damaged::Block(height), why)),
        Err(BlockReadError::Unproven(NoProof::Store(error))) => Err(Fault::Unread(error.to_string())),
        Err(BlockReadError::Unproven(why)) => {
            tracing::debug!(height, %why, "not proven now");
            Ok(())
        }
    }
}

/// Checks that the indexes point to the transactions and batches of `block`.
///
/// # Errors
/// An index entry is missing or wrong, or cannot be read now.
pub fn check_index_entries(chain: &Chain, block: &Block) -> Result<(), Fault> {
    let what = Damaged::Index(block.header.height);
    match chain.store.view().index_fault(block) {
        Ok(None) => Ok(()),
        Ok(Some(why)) => Err(Fault::Damage(what, why)),
        Err(error) => Err(Fault::of(&error, what)),
    }
}

/// The damaged part of the store.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Damaged {
    /// The records or endorsements of the block at this height.
    Block(u64),
    /// The index entries of the intact block at this height.
    Index(u64),
    /// The entries of a contract's log, which refer to values in blocks. The log is named by its state key.
    Log(StateKey),
    /// An incident, a piece of evidence or another local record, by its full name.
    Record(String),
    /// The index entry of a transaction whose block is unknown.
    Lookup(Digest),
}

impl Damaged {
    /// Returns the height of the block that the damage belongs to, or 0 if there is none.
    pub fn height(&self) -> u64 {
        match self {
            Self::Block(height) | Self::Index(height) => *height,
            Self::Log(_) | Self::Record(_) | Self::Lookup(_) => 0,
        }
    }
}

impl fmt::Display for Damaged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Block(height) => write!(f, "block {height}"),
            Self::Index(height) => write!(f, "index of block {height}"),
            Self::Log(key) => write!(f, "log {}", String::from_utf8_lossy(key.local())),
            Self::Record(name) => write!(f, "record {name}"),
            Self::Lookup(id) => write!(f, "index entry of transaction {id}"),
        }
    }
}

/// A report of damage.
#[derive(Debug, Clone)]
pub struct Damage {
    /// The damaged part.
    pub what: Damaged,
    /// How the damage was found: `read` or `scrub`.
    pub found_by: &'static str,
    /// The check that has failed.
    pub why: String,
}

impl Damage {
    /// Creates a report about a [`Damaged::Record`].
    pub fn to_record(name: String, found_by: &'static str, why: &str) -> Self {
        Self {
            what: Damaged::Record(name),
            found_by,
            why: why.to_owned(),
        }
    }
}
