//! The signing rule.

use crate::chain::{BlockId, Chain, Group};

/// What a key has promised. It lies outside the ledger and the Raft log, so that it survives their loss.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct SignerFile {
    /// The highest block that the key may have signed. Every other one is an ancestor of it.
    pub signed: Option<BlockId>,
    /// The newest Raft group in which the peer may have voted.
    pub group: Option<Group>,
    /// Whether the key signs nothing any more, because its administrator has signed a resume.
    pub is_retired: bool,
}

impl SignerFile {
    /// Whether the key may sign a block: its peer has executed that block, and the highest signed one too.
    ///
    /// One signature for each height would not be enough, because a signature vouches for all ancestors.
    pub(crate) fn permits(&self, chain: &impl Chain, block: BlockId) -> bool {
        chain.contains(block) && self.signed.is_none_or(|signed| chain.contains(signed))
    }

    /// The height of the highest signed block; 0 if there is none.
    pub(crate) fn height(&self) -> u64 {
        self.signed.map_or(0, |signed| signed.height)
    }
}
