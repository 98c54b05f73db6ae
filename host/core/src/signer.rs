//! The signer file, and the rule that a key signs only one chain.

use crate::chain::{BlockId, Chain, Group};

/// The durable record of what a signing key has signed and where its peer has voted. It lies outside the
/// ledger and the Raft log, so that it survives their loss.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct SignerFile {
    /// The highest block that the key may have signed. Every other signed block is an ancestor of it.
    pub signed: Option<BlockId>,
    /// The newest Raft group in which the peer may have voted.
    pub group: Option<Group>,
    /// Whether the key signs nothing any more, because its administrator has signed a resume.
    pub is_retired: bool,
}

impl SignerFile {
    /// Returns whether the key may sign `block`. Both `block` and the highest signed block must be on the
    /// peer's chain.
    ///
    /// It would not be enough to sign at most one block per height, because a signature also vouches for all
    /// of the block's ancestors.
    pub(crate) fn permits(&self, chain: &impl Chain, block: BlockId) -> bool {
        chain.contains(block) && self.signed.is_none_or(|signed| chain.contains(signed))
    }

    /// The height of the highest signed block; 0 if there is none.
    pub(crate) fn height(&self) -> u64 {
        self.signed.map_or(0, |signed| signed.height)
    }
}
