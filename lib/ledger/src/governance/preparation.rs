//! The stored progress of preparations. In a preparation, a new contract version builds its state before it
//! becomes active, one step per block.

use crate::encoding::{Canonical, Digest};
use crate::pki::Member;
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum number of keys that [`PreparationPhase::Clear`] or [`PreparationPhase::Undo`] removes in one
/// block.
pub const KEYS_PER_CLEARING: usize = 256;

/// The kind of work that a preparation does in the next block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum PreparationPhase {
    /// Removes keys that are left from an earlier attempt or an earlier deployment of the same version.
    Clear,
    /// Calls the contract's `prepare`.
    Prepare,
    /// Removes the keys that `prepare` has written, because the governance proposal has failed or was
    /// rejected.
    Undo,
}

/// The progress of an approved governance proposal whose contracts run `prepare` before they become active.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Preparation {
    /// Id of the governance proposal.
    pub proposal: Digest,
    /// The administrator whose approval met the lifecycle policy.
    pub approver: Member,
    /// Id of that approval's transaction.
    pub transaction: Digest,
    /// The next contract to clear or undo, as an index into the proposal's contracts that export `prepare`.
    pub contract: u32,
    /// The kind of work to do in the next block.
    pub phase: PreparationPhase,
    /// Number of calls of `prepare` so far, over all of the proposal's contracts.
    pub steps: u64,
}

/// The queue of preparations, of which the first is in progress. An empty queue is not stored in the state.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Preparations {
    /// The preparations, in the order of their approval.
    pub queue: Vec<Preparation>,
}

impl Canonical for Preparations {
    const WHAT: &'static str = "preparations";
}

/// The amount of data written by a preparation, or by the migrations of one governance proposal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Written {
    /// Number of keys written or removed, plus log entries appended.
    pub writes: u64,
    /// Total size of the keys and values, in bytes.
    pub bytes: u64,
}

impl Canonical for Written {
    const WHAT: &'static str = "writes of a preparation";
}

impl Written {
    /// Returns the saturating sum of two amounts.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            writes: self.writes.saturating_add(other.writes),
            bytes: self.bytes.saturating_add(other.bytes),
        }
    }
}

/// Returns the prefix of the keys that a contract version may write during its preparation.
pub fn prepared_prefix(version: &str) -> String {
    format!("{version}/")
}

/// Checks that a version's name can serve as a key prefix that does not overlap other keys.
///
/// # Errors
/// The name does not begin with a digit, contains a slash, or is longer than 64 bytes.
pub fn check_prepared_version(version: &str) -> Result<(), String> {
    let digit = version.starts_with(|first: char| first.is_ascii_digit());
    if digit && version.len() <= MAX_VERSION && !version.contains('/') {
        return Ok(());
    }
    Err(format!(
        "a version that is prepared begins with a digit, holds no slash and has at most {MAX_VERSION} bytes: its keys \
         begin with it"
    ))
}

/// Maximum length, in bytes, of the version name of a contract that exports `prepare`.
const MAX_VERSION: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_that_is_prepared_is_no_begin_of_other_keys() {
        for good in ["2.0.0", "2", "10.1.0-beta+7"] {
            assert_eq!(check_prepared_version(good), Ok(()));
        }
        for bad in ["", "once", "2/0", "/", &"2".repeat(65)] {
            assert!(check_prepared_version(bad).is_err(), "{bad}");
        }
    }
}
