//! Proofs of a collector's last accepted batch.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::encoding::{Canonical, Domain};
use crate::envelope::SenderHead;
use crate::pki::Member;
use crate::state::{MapProof, StateKey};
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof of a collector's last accepted batch, at a final block. Batches are hash-chained and executed
/// without gaps, so it also proves that all earlier ones are on the ledger.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SenderHeadProof {
    /// The collector.
    pub sender: Member,
    /// The collector's last batch, or the default value before its first.
    pub head: SenderHead,
    /// Proof that the state holds `head`, or holds no head before the first batch.
    pub head_proof: MapProof,
    /// Proof that the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for SenderHeadProof {
    const WHAT: &'static str = "proof of a sender's head";
}

impl SenderHeadProof {
    /// Verifies the head against an anchor, and returns the final block at which it is proven.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        let block = self.finality.verify(anchor)?;
        let key = StateKey::sender(&self.sender).hash();
        let head = (self.head != SenderHead::default()).then(|| Domain::Value.hash(&self.head.encode()));
        if self
            .head_proof
            .verify(&block.header.state_root, &key, head.as_ref())
        {
            return Ok(block);
        }
        Err(ProofError::NotIncluded {
            what: "sender's head",
            height: block.header.height,
        })
    }
}
