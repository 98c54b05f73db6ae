//! Stored Merkle roots of a log's subtrees. Without them, proving one page of entries would read the whole
//! log.

use crate::columns::{LOGS, log_node_key, log_prefix};
use crate::error::StoreError;
use crate::view::View;
use e2l_ledger::proof::perfect_root;
use e2l_ledger::{Digest, Domain, LogEntry, StateKey};
use std::ops::Range;

/// Roots are stored at every fifth level. That costs a byte per entry, and at most 2^5 reads for a root of
/// another level.
const STEP: u32 = 5;

/// The only level at which the log of headers stores subtree roots: one per 1,024 blocks.
pub const HEADER_RUN_LEVEL: u32 = 10;

/// The Merkle root of a perfect subtree of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogNode {
    /// Level of the subtree, which has 2^level entries.
    pub level: u32,
    /// Position of the subtree among those of its level, from 0.
    pub index: u64,
    /// The root.
    pub root: Digest,
}

impl LogNode {
    /// Returns the node for the subtree of `level` that ends at `position`; `None` if roots of that level are
    /// not stored.
    pub fn kept(level: u32, position: u64, root: &Digest) -> Option<Self> {
        (level > 0 && level.is_multiple_of(STEP)).then_some(Self {
            level,
            index: position >> level,
            root: *root,
        })
    }
}

impl View {
    /// Returns the Merkle root of a log's entries at `positions`. The range's length must be a power of two
    /// that divides its start.
    ///
    /// The stored roots have no checksum, so the caller must verify the result against the log's head.
    ///
    /// # Errors
    /// An entry is missing or corrupt; the database cannot be read.
    pub fn log_root(&self, log: &StateKey, positions: Range<u64>) -> Result<Digest, StoreError> {
        let count = positions.end - positions.start;
        let level = count.trailing_zeros() / STEP * STEP;
        if level == 0 {
            let entries =
                self.log_read(log, positions.start, usize::try_from(count).unwrap_or(usize::MAX))?;
            let digests: Vec<Digest> = entries.iter().map(LogEntry::own_digest).collect();
            return Ok(perfect_root(&digests));
        }
        let mut roots = Vec::new();
        for index in positions.start >> level..positions.end >> level {
            roots.push(match self.log_node(log, level, index)? {
                Some(root) => root,
                None => self.join(log, level, index)?,
            });
        }
        Ok(perfect_root(&roots))
    }

    /// Reads a stored subtree root without verifying it. `None` if there is none.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn log_node(&self, log: &StateKey, level: u32, index: u64) -> Result<Option<Digest>, StoreError> {
        let record = self.read(LOGS, &log_node_key(&log_prefix(log), level, index))?;
        Ok(record.and_then(|record| record.as_ref().try_into().ok().map(Digest)))
    }

    /// Computes a subtree's root from its two halves, when it is not stored.
    fn join(&self, log: &StateKey, level: u32, index: u64) -> Result<Digest, StoreError> {
        let (middle, half) = ((2 * index + 1) << (level - 1), 1 << (level - 1));
        let left = self.log_root(log, middle - half..middle)?;
        Ok(Domain::MerkleNode.hash_pair(&left, &self.log_root(log, middle..middle + half)?))
    }
}
