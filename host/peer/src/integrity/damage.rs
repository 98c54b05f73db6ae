//! Kinds of damage, and the checks that find it in a block.

use super::Integrity;
use crate::chain::{Chain, NoProof, Unsound, check_block};
use e2l_ledger::{Block, Digest, StateKey};
use e2l_store::StoreError;
use std::fmt;

/// Why something cannot be said to hold.
#[derive(Debug)]
pub enum Fault {
    /// It is damaged, and why.
    Damage(Damaged, String),
    /// It cannot be read now, which proves nothing.
    Unread(String),
}

impl Fault {
    /// An error of the store, while `what` was read; a block's damage is its own.
    pub fn of(error: &StoreError, what: Damaged) -> Self {
        if !error.is_damage() {
            return Self::Unread(error.to_string());
        }
        let what = error.damaged_height().map_or(what, Damaged::Block);
        Self::Damage(what, error.to_string())
    }

    /// Has damage repaired.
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

/// Checks a block and where its transactions are said to stand.
///
/// # Errors
/// Something does not hold, or cannot be read now.
pub fn scrub_block(chain: &Chain, height: u64) -> Result<(), Fault> {
    match check_block(chain, height) {
        Ok(Some(block)) => check_places(chain, &block),
        Ok(None) => Ok(()),
        Err(Unsound::Damaged { height, why }) => Err(Fault::Damage(Damaged::Block(height), why)),
        Err(Unsound::Unproven(NoProof::Store(error))) => Err(Fault::Unread(error.to_string())),
        Err(Unsound::Unproven(why)) => {
            tracing::debug!(height, %why, "not proven now");
            Ok(())
        }
    }
}

/// Checks that the transactions and batches of a block are found where they stand.
///
/// # Errors
/// One is not found, or found elsewhere; the index cannot be read now.
pub fn check_places(chain: &Chain, block: &Block) -> Result<(), Fault> {
    let what = Damaged::Index(block.header.height);
    match chain.store.view().index_fault(block) {
        Ok(None) => Ok(()),
        Ok(Some(why)) => Err(Fault::Damage(what, why)),
        Err(error) => Err(Fault::of(&error, what)),
    }
}

/// What is damaged.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Damaged {
    /// A block's records or endorsements.
    Block(u64),
    /// Where the transactions and batches of a block that holds are said to stand.
    Index(u64),
    /// What the entries of a log refer to: the state key of its head.
    Log(StateKey),
    /// A record about what happened, by its full name.
    Record(String),
    /// Where a transaction is said to stand, while no index says in which block it is.
    Lookup(Digest),
}

impl Damaged {
    /// Height of the block that it belongs to; 0 where there is none.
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

/// Damage that was found.
#[derive(Debug, Clone)]
pub struct Damage {
    /// What is damaged.
    pub what: Damaged,
    /// How it was found: `read` or `scrub`.
    pub found_by: &'static str,
    /// What does not hold.
    pub why: String,
}

impl Damage {
    /// Damage to a record about what happened.
    pub fn to_record(name: String, found_by: &'static str, why: &str) -> Self {
        Self {
            what: Damaged::Record(name),
            found_by,
            why: why.to_owned(),
        }
    }
}
