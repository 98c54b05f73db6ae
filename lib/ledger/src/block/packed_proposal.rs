//! Block proposals in the compressed ("packed") form in which the Raft log holds them.

use super::proposal::{ProposalHeader, SignedProposal};
use crate::config::{BLOCK_MAX_BYTES, Limits};
use crate::encoding::{Canonical, DecodeError};
use crate::envelope::{Envelope, Inspection, PackError, PackedEnvelope, at_most};
use crate::pki::Signature;
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// A block proposal with each envelope's [`Inspection`]: the cached result of hashing and compressing its
/// calls.
#[derive(Debug, Clone)]
pub struct InspectedProposal {
    /// The block proposal.
    pub proposal: SignedProposal,
    /// One inspection for each envelope, in order.
    pub inspections: Vec<Arc<Inspection>>,
}

impl InspectedProposal {
    /// Computes the [`Inspection`] of every envelope.
    pub fn of(proposal: SignedProposal) -> Self {
        let inspections = proposal.envelopes.iter();
        let inspections = inspections.map(|envelope| Arc::new(Inspection::of(envelope)));
        Self {
            inspections: inspections.collect(),
            proposal,
        }
    }
}

/// Why bytes are not a valid [`PackedProposal`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PackedProposalError {
    /// The bytes cannot be decoded.
    #[error(transparent)]
    Encoding(#[from] DecodeError),
    /// One envelope cannot be unpacked.
    #[error("envelope {number} of the proposal: {why}")]
    Envelope {
        /// The envelope's index, from 0.
        number: usize,
        /// Why the envelope cannot be unpacked.
        why: PackError,
    },
    /// The envelopes together exceed a block's limits.
    #[error("the proposal's envelopes: {0}")]
    Envelopes(PackError),
}

/// A block proposal with compressed envelopes: the content of a Raft log entry.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct PackedProposal {
    /// The signed header.
    pub header: ProposalHeader,
    /// The DER certificates that the proposal adds to the ledger.
    pub certificates: Vec<Vec<u8>>,
    /// The envelopes, in execution order.
    pub envelopes: Vec<PackedEnvelope>,
    /// The leader's signature on the header's digest.
    pub signature: Signature,
}

impl Canonical for PackedProposal {
    const WHAT: &'static str = "packed proposal";

    fn size_hint(&self) -> usize {
        let certificates = self.certificates.iter().map(|der| der.len() + 4);
        let envelopes = self.envelopes.iter().map(PackedEnvelope::size);
        certificates.chain(envelopes).sum::<usize>() + 1024
    }
}

impl PackedProposal {
    /// Compresses a block proposal.
    pub fn pack(proposal: &SignedProposal) -> Self {
        let envelopes = proposal.envelopes.iter();
        Self::of(
            proposal,
            envelopes.map(|envelope| PackedEnvelope::pack(envelope)).collect(),
        )
    }

    /// Like [`pack`](Self::pack), but reuses the compressed calls that each [`Inspection`] holds.
    pub fn packed_already(inspected: &InspectedProposal) -> Self {
        let InspectedProposal {
            proposal,
            inspections,
        } = inspected;
        let envelopes = proposal.envelopes.iter().zip(inspections);
        let envelopes = envelopes
            .map(|(envelope, inspection)| PackedEnvelope::with_groups(envelope, inspection.groups.clone()));
        Self::of(proposal, envelopes.collect())
    }

    fn of(proposal: &SignedProposal, envelopes: Vec<PackedEnvelope>) -> Self {
        Self {
            header: proposal.header.clone(),
            certificates: proposal.certificates.clone(),
            envelopes,
            signature: proposal.signature.clone(),
        }
    }

    /// Drops the envelopes without unpacking them. The rest is enough to check the leader's signature.
    pub fn without_envelopes(self) -> SignedProposal {
        SignedProposal {
            header: self.header,
            certificates: self.certificates,
            envelopes: Vec::new(),
            signature: self.signature,
        }
    }

    /// Checks the declared sizes against the limits of [`SignedProposal::check`], before anything is
    /// unpacked. Cached envelopes are checked too, so that the result does not depend on a peer's cache.
    fn check_claims(&self, limits: &Limits) -> Result<(), PackedProposalError> {
        for (number, envelope) in self.envelopes.iter().enumerate() {
            let checked = envelope.check_claims();
            checked.map_err(|why| PackedProposalError::Envelope { number, why })?;
        }
        if self.envelopes.len() <= 1 {
            return Ok(());
        }
        let of_all = |of: fn(&PackedEnvelope) -> u64| self.envelopes.iter().map(of).sum();
        at_most("bytes", of_all(PackedEnvelope::unpacked_size), BLOCK_MAX_BYTES)
            .and_then(|()| {
                at_most(
                    "calls",
                    of_all(PackedEnvelope::calls),
                    limits.block_max_transactions,
                )
            })
            .map_err(PackedProposalError::Envelopes)
    }

    /// Decodes and unpacks a block proposal, and computes each envelope's [`Inspection`]. `known` is a cache
    /// lookup: if an envelope with identical packed bytes was inspected before, it returns that result.
    ///
    /// # Errors
    /// The bytes cannot be decoded, exceed the limits, or contain an envelope that cannot be unpacked.
    pub fn inspect(
        bytes: &[u8],
        limits: &Limits,
        known: impl Fn(&PackedEnvelope) -> Option<(Arc<Envelope>, Arc<Inspection>)>,
    ) -> Result<InspectedProposal, PackedProposalError> {
        let packed = Self::decode(bytes)?;
        packed.check_claims(limits)?;
        let mut envelopes = Vec::with_capacity(packed.envelopes.len());
        let mut inspections = Vec::with_capacity(packed.envelopes.len());
        for (number, one) in packed.envelopes.into_iter().enumerate() {
            let (envelope, inspection) = match known(&one) {
                Some(known) => known,
                None => {
                    let envelope = one.unpack();
                    let envelope = envelope.map_err(|why| PackedProposalError::Envelope { number, why })?;
                    let inspection = Inspection::with_groups(&envelope, one.groups);
                    (Arc::new(envelope), Arc::new(inspection))
                }
            };
            envelopes.push(envelope);
            inspections.push(inspection);
        }
        Ok(InspectedProposal {
            proposal: SignedProposal {
                header: packed.header,
                certificates: packed.certificates,
                envelopes,
                signature: packed.signature,
            },
            inspections,
        })
    }
}
