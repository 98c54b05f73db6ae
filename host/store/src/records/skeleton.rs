//! Splits a block for storage into its header, its [`Skeleton`] and its transactions, and reassembles it byte
//! for byte.
//!
//! Each result is stored with its calls. An executed envelope has one result per call. A refused envelope has
//! a single result for all its calls, and that result's id is the envelope's digest.

use crate::records::transactions::StoredTransaction;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{
    Block, Call, Canonical, Digest, Domain, Envelope, Header, Member, ProposalHeader, Provenance, Signature,
    SignedBatch, SignedHeader, SignedProposal, SignedRequest, merkle_root,
};
use std::sync::Arc;

/// An envelope without its calls.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct EnvelopeHeader {
    pub statement: SignedHeader,
    pub signature: Signature,
    /// Index in the block of the envelope's first result.
    pub first: u32,
    /// Number of the envelope's results.
    pub results: u32,
    /// Whether the envelope was refused as a whole.
    pub refused: bool,
}

/// Who has signed an envelope.
pub(crate) fn sender(statement: &SignedHeader) -> &Member {
    match statement {
        SignedHeader::Batch(header) => &header.sender,
        SignedHeader::Request(header) => &header.sender,
    }
}

/// Id of an envelope's transaction. `number` counts from 0 within the envelope.
pub(crate) fn transaction_id(statement: &SignedHeader, number: u32) -> Digest {
    match statement {
        SignedHeader::Batch(header) => header.transaction_id(number),
        SignedHeader::Request(header) => header.transaction_id(),
    }
}

impl EnvelopeHeader {
    /// Returns the ids of the envelope's results, in order: its transactions' ids, or its own digest if it
    /// was refused.
    fn result_ids(&self) -> Vec<Digest> {
        match &self.statement {
            _ if self.refused => vec![self.digest()],
            SignedHeader::Batch(header) => {
                let ids = header.transaction_ids();
                (0..self.results).map(|index| ids.at(index)).collect()
            }
            SignedHeader::Request(header) => vec![header.transaction_id()],
        }
    }

    /// Returns the id of the block's result at `index`, which must belong to this envelope.
    pub(crate) fn result_id(&self, index: u32) -> Digest {
        if self.refused {
            self.digest()
        } else {
            transaction_id(&self.statement, index - self.first)
        }
    }
}

/// A block without its header, calls and results: the block proposal with only the headers of its envelopes.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Skeleton {
    pub proposal: ProposalHeader,
    pub certificates: Vec<Vec<u8>>,
    pub envelopes: Vec<EnvelopeHeader>,
    pub signature: Signature,
}

impl Canonical for Skeleton {
    const WHAT: &'static str = "block skeleton";
}

impl Skeleton {
    /// Extracts a block's skeleton. Fails if the block's results do not match its envelopes.
    pub(crate) fn of(block: &Block) -> Result<Self, String> {
        let mut cursor = 0;
        let mut envelopes = Vec::with_capacity(block.proposal.envelopes.len());
        for envelope in &block.proposal.envelopes {
            let first = block.results.get(cursor);
            let refused = first.is_some_and(|result| result.refuses(envelope));
            let results = if refused { 1 } else { envelope.transactions() };
            envelopes.push(EnvelopeHeader {
                statement: SignedHeader::of(envelope),
                signature: envelope.signature().clone(),
                first: u32::try_from(cursor).map_err(|_| "too many results")?,
                results: u32::try_from(results).map_err(|_| "too many results")?,
                refused,
            });
            cursor += results;
        }
        if cursor != block.results.len() {
            return Err(format!(
                "its envelopes account for {cursor} results, it has {}",
                block.results.len()
            ));
        }
        Ok(Self {
            proposal: block.proposal.header.clone(),
            certificates: block.proposal.certificates.clone(),
            envelopes,
            signature: block.proposal.signature.clone(),
        })
    }

    /// Returns the envelope to which the block's result at `index` belongs.
    pub(crate) fn envelope(&self, index: u32) -> Option<&EnvelopeHeader> {
        let after = self.envelopes.partition_point(|envelope| envelope.first <= index);
        // Skip envelopes without results: they have the same `first` as the next envelope.
        self.envelopes[..after]
            .iter()
            .rev()
            .find(|envelope| envelope.results > 0)
            .filter(|envelope| index - envelope.first < envelope.results)
    }

    /// Returns the id, sender and block time of the transaction at `index`. `None` if no executed transaction
    /// has this index.
    pub(crate) fn provenance(&self, index: u32) -> Option<Provenance> {
        let envelope = self.envelope(index).filter(|envelope| !envelope.refused)?;
        Some(Provenance {
            transaction: envelope.result_id(index),
            sender: Arc::new(sender(&envelope.statement).clone()),
            height: self.proposal.height,
            index,
            block_time_nano: self.proposal.time_nano,
        })
    }

    /// Number of results.
    pub(crate) fn results(&self) -> usize {
        self.envelopes
            .iter()
            .map(|envelope| envelope.results as usize)
            .sum()
    }

    /// Returns whether `header` commits to this skeleton: its block proposal, envelope headers, signatures
    /// and certificates.
    pub(crate) fn matches(&self, header: &Header) -> bool {
        let digests: Vec<Digest> = self.envelopes.iter().map(EnvelopeHeader::digest).collect();
        let certificates: Vec<Digest> = self
            .certificates
            .iter()
            .map(|der| Domain::Certificate.hash(der))
            .collect();
        self.proposal.digest() == header.proposal
            && self.proposal.height == header.height
            && self.proposal.time_nano == header.time_nano
            && self.proposal.raft_index == header.raft_index
            && self.proposal.certificates_root == merkle_root(&certificates)
            && self.proposal.envelopes_root == merkle_root(&digests)
            && self.envelopes.len() == self.proposal.envelopes as usize
            && self.is_laid_out()
            && self.results() == header.transactions as usize
    }

    /// Returns whether the envelopes' result ranges are contiguous, and match the signed numbers of calls.
    /// This needs a check of its own, because no hash covers the ranges.
    fn is_laid_out(&self) -> bool {
        let mut next = 0_u32;
        self.envelopes.iter().all(|envelope| {
            let first = next;
            next = next.saturating_add(envelope.results);
            let results = match &envelope.statement {
                SignedHeader::Batch(header) if !envelope.refused => header.count,
                _ => 1,
            };
            envelope.first == first && envelope.results == results
        })
    }

    /// Reassembles the block. Fails if the transactions do not match the skeleton.
    pub(crate) fn assemble(
        self,
        header: Header,
        transactions: Vec<StoredTransaction>,
    ) -> Result<Block, String> {
        if transactions.len() != self.results() {
            return Err(format!(
                "{} results are stored, {} belong to it",
                transactions.len(),
                self.results()
            ));
        }
        let mut results = Vec::with_capacity(transactions.len());
        let mut transactions = transactions.into_iter();
        let mut envelopes = Vec::with_capacity(self.envelopes.len());
        for envelope in self.envelopes {
            let mut calls = Vec::with_capacity(envelope.results as usize);
            let ids = envelope.result_ids();
            for (transaction, id) in transactions.by_ref().take(envelope.results as usize).zip(ids) {
                let (mut own, result) = transaction.result(id);
                calls.append(&mut own);
                results.push(result);
            }
            envelopes.push(Arc::new(envelope.assemble(calls)?));
        }
        Ok(Block {
            header,
            proposal: SignedProposal {
                header: self.proposal,
                certificates: self.certificates,
                envelopes,
                signature: self.signature,
            },
            results,
        })
    }
}

impl EnvelopeHeader {
    /// Returns the [`Envelope::digest`] of the complete envelope.
    fn digest(&self) -> Digest {
        // The digest of an envelope covers its header and signature only, so calls may be left out.
        self.envelope(Vec::new(), Call::none()).digest()
    }

    fn assemble(self, mut calls: Vec<Call>) -> Result<Envelope, String> {
        let refused = self.refused;
        let call = match self.statement {
            SignedHeader::Batch(_) => Call::none(),
            SignedHeader::Request(_) => match (calls.pop(), calls.is_empty()) {
                (Some(call), true) => call,
                _ => return Err("a request without exactly one call".to_owned()),
            },
        };
        let envelope = self.envelope(calls, call);
        // A refused envelope may be inconsistent: that is one of the reasons to refuse it.
        if refused || envelope.is_consistent() {
            return Ok(envelope);
        }
        Err(format!(
            "the calls of envelope {} are not those that were signed",
            envelope.digest()
        ))
    }

    fn envelope(&self, calls: Vec<Call>, call: Call) -> Envelope {
        let signature = self.signature.clone();
        match self.statement.clone() {
            SignedHeader::Batch(header) => Envelope::Batch(SignedBatch {
                header,
                calls,
                signature,
            }),
            SignedHeader::Request(header) => Envelope::Request(SignedRequest {
                header,
                call,
                signature,
            }),
        }
    }
}

trait NoCall {
    /// Returns an empty placeholder call.
    fn none() -> Self;
}

impl NoCall for Call {
    fn none() -> Self {
        Self {
            chaincode: String::new(),
            function: String::new(),
            argument: Vec::new(),
        }
    }
}
