//! Blocks: executed block proposals, with their results and header.

use super::proposal::SignedProposal;
use crate::encoding::{Canonical, Digest, Domain, merkle_root};
use crate::envelope::{Envelope, ValidationCode};
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// A block header, which peers endorse. It commits to the block's content, results and resulting state.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Header {
    /// Hash of the genesis.
    pub network: Digest,
    /// Height; the genesis is block 0.
    pub height: u64,
    /// Digest of the parent block's header; zero for the genesis.
    pub previous: Digest,
    /// Digest of the block proposal that was executed.
    pub proposal: Digest,
    /// Merkle root over the transactions ([`TransactionResult::leaf`]).
    pub transactions_root: Digest,
    /// Number of transactions.
    pub transactions: u32,
    /// Root of the state map after the block.
    pub state_root: Digest,
    /// Digest of the configuration under which the block was executed.
    pub config_root: Digest,
    /// Digest of the next height's configuration. It differs from `config_root` if this block changes the
    /// configuration.
    pub next_config_root: Digest,
    /// Block time, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Index of the Raft log entry that held the block proposal; 0 for the genesis. If a peer catches up by
    /// fetching blocks, this signed index tells it where its Raft log continues.
    pub raft_index: u64,
}

impl Canonical for Header {
    const WHAT: &'static str = "block header";
}

impl Header {
    /// Returns the digest that peers endorse, and that the next header names as `previous`.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Header)
    }

    /// Whether this header is the child of `below`. A child names its parent's digest, has the next height,
    /// uses its parent's `next_config_root`, and is not dated earlier.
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

/// The result of one transaction. If an envelope is refused as a whole, none of its calls is executed, and it
/// gets a single result whose id is the envelope's digest.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct TransactionResult {
    /// Id of the transaction, or digest of the refused envelope.
    pub id: Digest,
    /// Validation code.
    pub code: ValidationCode,
    /// Fuel used.
    pub fuel: u64,
    /// The contract's return value, or the reason why the contract or the peer refused the call.
    pub output: Vec<u8>,
}

impl Canonical for TransactionResult {
    const WHAT: &'static str = "transaction result";
}

impl TransactionResult {
    /// Returns this result's leaf in the transactions root. `envelope` is the envelope's digest, which
    /// commits to the calls. `number` is the call's index in the envelope, or 0 for a refused envelope.
    pub fn leaf(&self, envelope: &Digest, number: u32) -> Digest {
        Domain::Transaction.hash_encoded(&(envelope, number, self))
    }

    /// Whether this result is the refusal of the whole `envelope`.
    pub fn refuses(&self, envelope: &Envelope) -> bool {
        self.code != ValidationCode::Valid && self.id == envelope.digest()
    }
}

/// Computes a header's `transactions_root` from the block's envelopes and their results.
pub fn transactions_root(envelopes: &[Arc<Envelope>], results: &[TransactionResult]) -> Digest {
    merkle_root(&transaction_leaves(envelopes, results))
}

/// Returns the leaves of the transactions root: one for each result, if the results match the envelopes.
fn transaction_leaves(envelopes: &[Arc<Envelope>], results: &[TransactionResult]) -> Vec<Digest> {
    let mut leaves = Vec::with_capacity(results.len());
    for outcome in outcomes(envelopes, results) {
        let envelope = outcome.envelope.digest();
        let numbered = outcome.results.iter().zip(0..);
        leaves.extend(numbered.map(|(result, number)| result.leaf(&envelope, number)));
    }
    leaves
}

/// A block: the ordered envelopes, their results, and the header that commits to both.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Block {
    /// The header.
    pub header: Header,
    /// The block proposal that was executed.
    pub proposal: SignedProposal,
    /// The transactions' results, in execution order.
    pub results: Vec<TransactionResult>,
}

impl Canonical for Block {
    const WHAT: &'static str = "block";

    fn size_hint(&self) -> usize {
        let results = self.results.iter().map(|result| result.output.len() + 64);
        self.proposal.size_hint() + results.sum::<usize>() + 1024
    }
}

/// An envelope of a block, together with its results.
#[derive(Debug, Clone, Copy)]
pub struct EnvelopeOutcome<'a> {
    /// The envelope.
    pub envelope: &'a Envelope,
    /// Index of the envelope's first result in the block.
    pub first: usize,
    /// One result for each call, or a single one if the envelope was refused. Empty if the block has too few
    /// results.
    pub results: &'a [TransactionResult],
    /// Whether the envelope was refused as a whole.
    pub refused: bool,
}

impl EnvelopeOutcome<'_> {
    /// Counts the envelope's failed calls.
    pub fn failures(&self) -> u64 {
        failures(self.results)
    }
}

/// Counts the results whose code [is a failure](ValidationCode::is_failure).
pub fn failures(results: &[TransactionResult]) -> u64 {
    let failed = results.iter().filter(|result| result.code.is_failure());
    failed.count() as u64
}

/// Pairs each envelope with its results, in order.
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
    /// Pairs each envelope with its results, in order.
    pub fn outcomes(&self) -> impl Iterator<Item = EnvelopeOutcome<'_>> {
        outcomes(&self.proposal.envelopes, &self.results)
    }

    /// Returns the leaves of the block's transactions root.
    pub(crate) fn transaction_leaves(&self) -> Vec<Digest> {
        transaction_leaves(&self.proposal.envelopes, &self.results)
    }

    /// Whether all calls, envelopes, certificates and results are present, and match the header's
    /// commitments.
    ///
    /// The signatures of leader and senders are not verified. The calls of a refused envelope are not checked
    /// either, since they need not match the envelope's header.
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

    /// Whether the header matches the block proposal's header and the results.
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
