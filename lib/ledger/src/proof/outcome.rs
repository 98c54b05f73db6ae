//! Proofs of a batch's results.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::block::{Block, TransactionResult};
use crate::encoding::{Canonical, Digest};
use crate::envelope::envelope_digest;
use crate::pki::Signature;
use crate::state::{LogHead, prove_range, verify_range};
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof of the results of all calls of a batch (docs/spec/proofs.md, "Outcome of a batch").
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OutcomeProof {
    /// Digest of the batch's header.
    pub statement: Digest,
    /// The sender's signature, as the block contains it.
    pub signature: Signature,
    /// The results of the batch's calls, in order.
    pub results: Vec<TransactionResult>,
    /// The commitment to all of the block's transactions, as a [`LogHead`] so that a range of them can be
    /// proven. Its root is the header's `transactions_root`.
    pub transactions: LogHead,
    /// Index of the first of these results in the block.
    pub first: u32,
    /// The sibling hashes that link `results` to `transactions`.
    pub beside: Vec<Digest>,
    /// Proof that the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for OutcomeProof {
    const WHAT: &'static str = "proof of a batch's outcome";
}

impl OutcomeProof {
    /// Builds the proof for the batch whose first result has the index `first` in the block. Returns `None`
    /// if no envelope begins there, or it was refused as a whole.
    pub fn new(block: &Block, first: u32, finality: FinalHeaderProof) -> Option<Self> {
        let index = usize::try_from(first).ok()?;
        let mut outcomes = block.outcomes();
        let outcome = outcomes.find(|outcome| outcome.first == index && !outcome.refused)?;
        let leaves = block.transaction_leaves();
        let end = index + outcome.results.len();
        let mut transactions = LogHead::default();
        for leaf in &leaves {
            transactions.append(*leaf);
        }
        Some(Self {
            statement: outcome.envelope.signed_digest(),
            signature: outcome.envelope.signature().clone(),
            results: outcome.results.to_vec(),
            transactions,
            first,
            beside: prove_range(&leaves, index as u64..end as u64),
            finality,
        })
    }

    /// Verifies the results against an anchor, and returns their final block. The caller must still check
    /// that `statement` is its batch's digest, and that there is one result for each call.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        let block = self.finality.verify(anchor)?;
        let envelope = envelope_digest(&self.statement, &self.signature);
        if self.results.iter().any(|result| result.id == envelope) {
            return Err(ProofError::Inconsistent(
                "the batch was refused as a whole".to_owned(),
            ));
        }
        let numbered = self.results.iter().zip(0..);
        let leaves: Vec<Digest> = numbered
            .map(|(result, number)| result.leaf(&envelope, number))
            .collect();
        let (header, transactions) = (&block.header, &self.transactions);
        let is_root = transactions.length == u64::from(header.transactions)
            && transactions.root() == header.transactions_root;
        if !is_root || !verify_range(transactions, u64::from(self.first), &leaves, &self.beside) {
            return Err(ProofError::NotIncluded {
                what: "outcome of the batch",
                height: header.height,
            });
        }
        Ok(block)
    }
}
