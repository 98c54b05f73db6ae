//! Proofs that a block is an ancestor of a final one.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::encoding::{Canonical, Digest, Domain};
use crate::state::{LogHead, MapProof, StateKey, verify_range};
use borsh::{BorshDeserialize, BorshSerialize};

/// The digests of consecutive block headers, with a Merkle proof that they are in the state's log of all
/// headers.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct HeaderRange {
    /// Height of the first header.
    pub from: u64,
    /// The headers' digests, in ascending order of height.
    pub headers: Vec<Digest>,
    /// The sibling hashes of the range proof.
    pub beside: Vec<Digest>,
}

/// Proof that headers are ancestors of a final block (docs/spec/proofs.md, "Ancestry"). Each block's state
/// commits to a log of all earlier headers, and this proves entries of that log.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct AncestryProof {
    /// The commitment to the log of all earlier headers, from the final block's state.
    pub head: LogHead,
    /// Proof that the state holds `head`.
    pub head_proof: MapProof,
    /// The ancestors to prove.
    pub ranges: Vec<HeaderRange>,
    /// Proof that the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for AncestryProof {
    const WHAT: &'static str = "proof of ancestry";
}

impl AncestryProof {
    /// Verifies that all listed headers are ancestors of the final block, and returns that block.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        let block = self.finality.verify(anchor)?;
        let height = block.header.height;
        let included = |holds: bool, what| {
            holds
                .then_some(())
                .ok_or(ProofError::NotIncluded { what, height })
        };
        let key = StateKey::headers().hash();
        let head = Domain::Value.hash(&self.head.encode());
        let held = self
            .head_proof
            .verify(&block.header.state_root, &key, Some(&head));
        included(held, "log of headers")?;
        for range in &self.ranges {
            let below = verify_range(&self.head, range.from, &range.headers, &range.beside);
            included(below, "run of headers")?;
        }
        Ok(block)
    }

    /// Returns the digest of the ancestor at `height`, if the proof lists it.
    pub fn header(&self, height: u64) -> Option<Digest> {
        let found = self.ranges.iter().find_map(|range| {
            let at = usize::try_from(height.checked_sub(range.from)?).ok()?;
            range.headers.get(at)
        });
        found.copied()
    }
}
