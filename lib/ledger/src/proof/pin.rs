//! Tells the chain that goes on from one that the actors have abandoned (docs/decisions/0020-safety-by-counting.md).

use super::ProofError;
use crate::block::Header;
use crate::hash::Digest;
use serde::{Deserialize, Serialize};

/// Consecutive final blocks that a verifier's operator vouches for.
///
/// An abandoned chain keeps its valid signatures, but it does not grow. So a pin excludes all of it, if the pin begins at the fork or below, and
/// ends at a later time than that chain. A pin never excludes a block of its own chain, and never makes a proof valid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pin {
    /// Height of the first block.
    pub from: u64,
    /// Time of the last block, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Digests of the blocks' headers.
    pub headers: Vec<Digest>,
}

impl Pin {
    /// Height of the last block.
    pub fn last(&self) -> u64 {
        self.from
            .saturating_add(self.headers.len() as u64)
            .saturating_sub(1)
    }

    /// Checks that a header can belong to the pinned chain.
    ///
    /// # Errors
    /// [`ProofError::Abandoned`].
    pub fn check(&self, header: &Header) -> Result<(), ProofError> {
        let Some(offset) = header.height.checked_sub(self.from) else {
            return Ok(());
        };
        let fits = match usize::try_from(offset)
            .ok()
            .and_then(|offset| self.headers.get(offset))
        {
            Some(pinned) => *pinned == header.digest(),
            // Block times never decrease along a chain.
            None => header.time_nano >= self.time_nano,
        };
        fits.then_some(()).ok_or(ProofError::Abandoned {
            height: header.height,
        })
    }
}
