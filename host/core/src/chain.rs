//! The view of blocks that the agreement rules need: ids, headers and Raft groups.

use crate::configuration::Configuration;
use e2l_ledger::Digest;
use std::sync::Arc;

/// Identifies a block. The header's digest also commits to all of the block's ancestors. Ordered by height
/// first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlockId {
    /// 0 for the genesis.
    pub height: u64,
    /// Digest of the block's header.
    pub digest: Digest,
}

/// Identifies a Raft group. A group has fixed members, and orders the blocks of one configuration. Later
/// groups compare as greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Group {
    /// The epoch of the group's configuration.
    pub epoch: u64,
    /// The block that introduced the group's configuration.
    pub opened_by: BlockId,
}

/// The parts of a block header that the agreement needs: its position in the chain, and its voters. The
/// header's digest must commit to all fields.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Header {
    /// The block's height and digest.
    pub id: BlockId,
    /// Digest of the parent block's header.
    pub parent: Digest,
    /// The Raft group that ordered the block. Raft does not order the genesis or a resume, so these name the
    /// group that starts after them.
    pub group: Group,
    /// The configuration of `group`, whose voters sign this header.
    pub configuration: Arc<Configuration>,
    /// The configuration that the block introduces, if it is the genesis, a change of the configuration, or a
    /// resume.
    pub opens: Option<Arc<Configuration>>,
}

impl Header {
    /// Returns the parent block's id; `None` for the genesis.
    pub fn parent(&self) -> Option<BlockId> {
        Some(BlockId {
            height: self.id.height.checked_sub(1)?,
            digest: self.parent,
        })
    }

    /// The Raft group that orders the next block.
    pub fn next_group(&self) -> Group {
        let opened = |configuration: &Arc<Configuration>| Group {
            epoch: configuration.epoch,
            opened_by: self.id,
        };
        self.opens.as_ref().map_or(self.group, opened)
    }

    /// The configuration of the next block.
    pub fn next_configuration(&self) -> &Arc<Configuration> {
        self.opens.as_ref().unwrap_or(&self.configuration)
    }
}

/// The blocks that a peer has executed, from the genesis on.
pub trait Chain {
    /// The newest header.
    fn tip(&self) -> Header;

    /// The header at a height; `None` above the tip.
    fn header(&self, height: u64) -> Option<Header>;

    /// Whether `block` is the newest block or one of its ancestors.
    fn contains(&self, block: BlockId) -> bool {
        self.header(block.height).is_some_and(|header| header.id == block)
    }
}
