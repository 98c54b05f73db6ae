//! Stored Merkle roots of a log's subtrees. Without them, proving one page of entries would read the whole
//! log.

use e2l_ledger::Digest;

/// Subtree roots are stored at every fifth level of a log's Merkle tree. That costs a byte per entry.
/// Computing a root at any other level takes at most 2^5 reads.
pub(crate) const STEP: u32 = 5;

/// The Merkle log of all block headers stores subtree roots only at this level: one root per 1,024 blocks.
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
