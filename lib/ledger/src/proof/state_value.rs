//! Proofs of values in the state.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::encoding::{Canonical, Domain};
use crate::state::{MapProof, StateKey};
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof of the state's value under a key, or of its absence, at a final block.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct StateValueProof {
    /// The bytes of the [`StateKey`].
    pub key: Vec<u8>,
    /// The value, or `None` if the key is absent.
    pub value: Option<Vec<u8>>,
    /// Proof that the state holds exactly `value` under `key`.
    pub value_proof: MapProof,
    /// Proof that the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for StateValueProof {
    const WHAT: &'static str = "proof of a value of the state";

    fn size_hint(&self) -> usize {
        self.value.as_ref().map_or(0, Vec::len) + 16_384
    }
}

impl StateValueProof {
    /// Verifies the value against an anchor, and returns the final block at which it is proven.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        let block = self.finality.verify(anchor)?;
        let key = StateKey::from_bytes(self.key.clone()).hash();
        let value = self.value.as_deref().map(|value| Domain::Value.hash(value));
        if self
            .value_proof
            .verify(&block.header.state_root, &key, value.as_ref())
        {
            return Ok(block);
        }
        Err(ProofError::NotIncluded {
            what: "value of the state",
            height: block.header.height,
        })
    }
}
