//! Caches block proposals from their validation until their execution, so that they are unpacked and hashed
//! only once, and not on the executor thread.

use bytes::Bytes;
use e2l_ledger::{Envelope, InspectedProposal, Limits, SignedProposal};
use parking_lot::Mutex;
use std::collections::VecDeque;

/// Most bytes of proposals kept, unpacked and packed together.
const MAX_BYTES: usize = 32 << 20;

/// A block proposal that was unpacked and inspected.
pub struct CachedProposal {
    /// The result of the inspection.
    pub inspected: InspectedProposal,
    /// The limits under which the proposal was inspected.
    pub limits: Limits,
}

/// Returns whether one of a proposal's envelopes is a request.
pub fn has_request(proposal: &SignedProposal) -> bool {
    proposal
        .envelopes
        .iter()
        .any(|envelope| matches!(**envelope, Envelope::Request(_)))
}

/// Returns the bytes that a cache entry counts against [`MAX_BYTES`].
fn size((bytes, kept): &(Bytes, CachedProposal)) -> usize {
    let envelopes = kept.inspected.proposal.envelopes.iter();
    bytes.len() + envelopes.map(|envelope| envelope.size()).sum::<usize>()
}

/// A bounded cache of inspected block proposals. A miss costs only time: the proposal is decoded again.
#[derive(Default)]
pub struct ProposalCache {
    kept: Mutex<VecDeque<(Bytes, CachedProposal)>>,
}

impl ProposalCache {
    /// Caches a proposal. Its key is its encoding in the Raft log.
    pub fn keep(&self, bytes: Bytes, proposal: CachedProposal) {
        let mut kept = self.kept.lock();
        kept.push_back((bytes, proposal));
        let mut held: usize = kept.iter().map(size).sum();
        while held > MAX_BYTES
            && kept.len() > 1
            && let Some(oldest) = kept.pop_front()
        {
            held -= size(&oldest);
        }
    }

    /// Removes and returns the proposal with exactly this encoding.
    pub fn take(&self, bytes: &[u8]) -> Option<CachedProposal> {
        let mut kept = self.kept.lock();
        let place = kept.iter().position(|(known, _)| known == bytes)?;
        // Proposals are executed in order, so the earlier ones will never be needed.
        kept.drain(..place);
        kept.pop_front().map(|(_, proposal)| proposal)
    }
}
