//! A proposal after execution.

use crate::canonical::Canonical;
use crate::code::ValidationCode;
use crate::hash::{Digest, Domain};
use crate::merkle::merkle_root;
use crate::proposal::{Envelope, SignedProposal};
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// What every actor endorses.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Header {
    /// Hash of the genesis.
    pub network: Digest,
    /// Height; the genesis is block 0.
    pub height: u64,
    /// Digest of the header below; zero for the genesis.
    pub previous: Digest,
    /// Digest of the proposal that was executed.
    pub proposal: Digest,
    /// Merkle root over the transactions ([`TransactionResult::leaf`]).
    pub transactions_root: Digest,
    /// Number of transactions.
    pub transactions: u32,
    /// Root of the state map after the block.
    pub state_root: Digest,
    /// Commitment to the configuration under which it was executed.
    pub config_root: Digest,
    /// Commitment to the configuration of the next height: another one when this block changes it.
    pub next_config_root: Digest,
    /// Block time, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Index of the Raft log's entry that held the proposal; 0 for the genesis. A peer that has fallen far behind goes on after it, and
    /// need not take anyone's word for where that is.
    pub raft_index: u64,
}

impl Canonical for Header {
    const WHAT: &'static str = "block header";
}

impl Header {
    /// What is endorsed, and what the next header names.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Header)
    }

    /// Whether it is the child of another header, under the configuration that this one names, and not dated before it.
    pub fn follows(&self, below: &Self) -> bool {
        self.network == below.network
            && self.previous == below.digest()
            && Some(self.height) == below.height.checked_add(1)
            && self.config_root == below.next_config_root
            && self.time_nano >= below.time_nano
    }

    /// Whether each header [follows](Self::follows) the one before it.
    pub fn are_chain(headers: &[Self]) -> bool {
        headers
            .iter()
            .zip(headers.iter().skip(1))
            .all(|(below, header)| header.follows(below))
    }
}

/// What became of one transaction. An envelope that is refused as a whole has one result, under its own
/// digest, and none of its transactions is executed.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct TransactionResult {
    /// Id of the transaction, or digest of the refused envelope.
    pub id: Digest,
    /// Validation code.
    pub code: ValidationCode,
    /// Fuel used.
    pub fuel: u64,
    /// What the contract returned, or why it or the peer refused.
    pub output: Vec<u8>,
}

impl Canonical for TransactionResult {
    const WHAT: &'static str = "transaction result";
}

impl TransactionResult {
    /// A leaf of the transactions root: this became of the call with that number of an envelope, or of all of a refused
    /// one, whose number is 0. The envelope's digest covers what its sender signed, and that the calls.
    pub fn leaf(&self, envelope: &Digest, number: u32) -> Digest {
        Domain::Transaction.hash_encoded(&(envelope, number, self))
    }

    /// Whether it says that this envelope was refused as a whole.
    pub fn refuses(&self, envelope: &Envelope) -> bool {
        self.code != ValidationCode::Valid && self.id == envelope.digest()
    }
}

/// Root over the transactions of envelopes with these results.
pub fn transactions_root(envelopes: &[Arc<Envelope>], results: &[TransactionResult]) -> Digest {
    merkle_root(&transaction_leaves(envelopes, results))
}

/// The leaves of that root. They are as many as the results if these are those of the envelopes.
fn transaction_leaves(envelopes: &[Arc<Envelope>], results: &[TransactionResult]) -> Vec<Digest> {
    let mut leaves = Vec::with_capacity(results.len());
    for outcome in outcomes(envelopes, results) {
        let envelope = outcome.envelope.digest();
        let numbered = outcome.results.iter().zip(0..);
        leaves.extend(numbered.map(|(result, number)| result.leaf(&envelope, number)));
    }
    leaves
}

/// A block: what was ordered, what became of it, and the header over both.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Block {
    /// The header.
    pub header: Header,
    /// What was ordered.
    pub proposal: SignedProposal,
    /// What became of it, in order.
    pub results: Vec<TransactionResult>,
}

impl Canonical for Block {
    const WHAT: &'static str = "block";

    fn size_hint(&self) -> usize {
        let results = self.results.iter().map(|result| result.output.len() + 64);
        self.proposal.size_hint() + results.sum::<usize>() + 1024
    }
}

/// An envelope of a block with what became of it.
#[derive(Debug, Clone, Copy)]
pub struct EnvelopeOutcome<'a> {
    /// The envelope.
    pub envelope: &'a Envelope,
    /// Index of its first result in the block.
    pub first: usize,
    /// Its results: one per transaction, or the one of its refusal; none where the block lacks them.
    pub results: &'a [TransactionResult],
    /// Whether it was refused as a whole.
    pub refused: bool,
}

impl EnvelopeOutcome<'_> {
    /// How many of its calls have failed.
    pub fn failures(&self) -> u64 {
        failures(self.results)
    }
}

/// How many of these results are failures.
pub fn failures(results: &[TransactionResult]) -> u64 {
    let failed = results.iter().filter(|result| result.code.is_failure());
    failed.count() as u64
}

/// Every envelope with its results, in order.
fn outcomes<'a>(
    envelopes: &'a [Arc<Envelope>],
    results: &'a [TransactionResult],
) -> impl Iterator<Item = EnvelopeOutcome<'a>> {
    let mut next = 0;
    envelopes.iter().map(move |envelope| {
        let first = next;
        let refused = results.get(first).is_some_and(|result| result.refuses(envelope));
        next += if refused { 1 } else { envelope.transactions() };
        EnvelopeOutcome {
            envelope,
            first,
            results: results.get(first..next).unwrap_or_default(),
            refused,
        }
    })
}

impl Block {
    /// Every envelope with its results, in order.
    pub fn outcomes(&self) -> impl Iterator<Item = EnvelopeOutcome<'_>> {
        outcomes(&self.proposal.envelopes, &self.results)
    }

    /// The leaves of its transactions root.
    pub(crate) fn transaction_leaves(&self) -> Vec<Digest> {
        transaction_leaves(&self.proposal.envelopes, &self.results)
    }

    /// Whether every call, envelope, certificate and result is what the header commits to, and none is
    /// missing. Leaves out the signatures of leader and senders, which no root covers, and the calls of
    /// envelopes that were refused because their own header does not describe them.
    pub fn is_complete(&self) -> bool {
        self.is_consistent()
            && self.proposal.has_true_roots()
            && self
                .outcomes()
                .all(|outcome| outcome.refused || outcome.envelope.is_consistent())
    }

    fn has_true_transactions(&self) -> bool {
        let leaves = self.transaction_leaves();
        leaves.len() == self.results.len() && self.header.transactions_root == merkle_root(&leaves)
    }

    /// Whether header, proposal and results belong together.
    pub fn is_consistent(&self) -> bool {
        let (header, proposal) = (&self.header, &self.proposal);
        header.proposal == proposal.header.digest()
            && header.height == proposal.header.height
            && header.time_nano == proposal.header.time_nano
            && header.raft_index == proposal.header.raft_index
            && usize::try_from(header.transactions) == Ok(self.results.len())
            && self.has_true_transactions()
    }
}
