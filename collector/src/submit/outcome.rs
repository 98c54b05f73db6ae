//! Verifies which events of a final batch the ledger has refused. The peer must prove each refusal.

use crate::spool::Prepared;
use e2l_ledger::proof::{Anchor, OutcomeProof, ProofError};
use e2l_ledger::{Canonical, DecodeError, ValidationCode};
use e2l_transport::wire;

/// Longest part of a contract's message that is kept, characters.
const MAX_WHY: usize = 200;

/// An event that is on the ledger and was not executed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// Number of its batch.
    pub batch: u64,
    /// Its place in the batch, from 0.
    pub index: u32,
    /// Height of its block, and its index in that block.
    pub place: (u64, u32),
    /// The validation code.
    pub code: ValidationCode,
    /// The explanation by the contract or the peers.
    pub why: String,
}

/// Why a peer's answer about a final batch is rejected.
#[derive(Debug, thiserror::Error)]
pub enum Unproven {
    /// The answer has a different number of results than the batch has events.
    #[error("it answers about {answered} events of a batch of {sent}")]
    Count {
        /// Number of events in the answer.
        answered: usize,
        /// Number of events in the batch.
        sent: usize,
    },
    /// The proof is missing or cannot be decoded.
    #[error("it says that events were not executed, and does not prove it: {0}")]
    Malformed(#[from] DecodeError),
    /// The proof does not verify.
    #[error("it says that events were not executed, and its proof is invalid: {0}")]
    Proof(#[from] ProofError),
    /// The proof is about another batch.
    #[error("it says that events were not executed, and proves something about another batch")]
    OtherBatch,
}

/// Returns the events of a batch that were not executed.
///
/// # Errors
/// The peer does not prove its answer. The cause may be a configuration change that is unknown here: see
/// [`ProofError::may_be_outdated`].
pub fn failures(batch: &Prepared, done: &wire::Final, anchor: &Anchor) -> Result<Vec<Failure>, Unproven> {
    let (answered, sent) = (done.codes.len(), batch.since_nano.len());
    if answered != sent {
        return Err(Unproven::Count { answered, sent });
    }
    if !done.has_failures() {
        return Ok(Vec::new());
    }
    let proof = OutcomeProof::decode(&done.outcome)?;
    let height = proof.verify(anchor)?.header.height;
    if proof.statement != batch.digest || proof.results.len() != sent {
        return Err(Unproven::OtherBatch);
    }
    let numbered = proof.results.iter().zip(0..);
    let failed = numbered.filter(|(result, _)| result.code.is_failure());
    let failures = failed.map(|(result, index)| Failure {
        batch: batch.sequence,
        index,
        place: (height, proof.first.saturating_add(index)),
        code: result.code,
        why: String::from_utf8_lossy(&result.output)
            .chars()
            .take(MAX_WHY)
            .collect(),
    });
    Ok(failures.collect())
}
