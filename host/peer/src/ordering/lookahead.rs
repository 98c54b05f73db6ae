//! Limits the *lookahead*: how many heights above its newest block a follower accepts block proposals.
//!
//! A follower must execute every accepted proposal that gets committed, even after the leader has gone. So
//! the more work a proposal may cause, the smaller its lookahead is.
//!
//! The rule depends only on the proposal and on the follower's newest height. If one peer has accepted a
//! proposal, any other peer accepts it once it reaches the same height. So a later leader can always
//! replicate its log.

use crate::chain::check_certificates;
use e2l_ledger::{PackedEnvelope, PackedProposal, SignedHeader};

/// Lookahead for the smallest proposals, in heights: as many as two full Raft messages carry.
const MAX_LOOKAHEAD: u64 = 128;
/// Lookahead for the largest proposals that contain only batches, in heights.
const MIN_LOOKAHEAD: u64 = 8;
/// Lookahead for a proposal with a request, which may take seconds to execute. An honest leader has at most
/// three proposals in flight.
const WITH_REQUEST: u64 = 4;
/// A proposal's lookahead is this many bytes divided by its size, within the bounds above.
const WINDOW_BYTES: u64 = 16 << 20;
/// Bytes that are added to a proposal's size for each call.
const CALL_BYTES: u64 = 512;

/// Checks that a follower whose newest block has height `newest` may accept `proposal` now.
///
/// # Errors
/// The proposal must wait, or carries too many certificates.
pub fn check_lookahead(proposal: &PackedProposal, newest: u64) -> Result<(), String> {
    check_certificates(proposal.certificates.len(), proposal.envelopes.len())?;
    let (height, most) = (proposal.header.height, lookahead(proposal));
    if height > newest.saturating_add(most) {
        return Err(format!(
            "its height {height} is more than {most} above this peer's newest block"
        ));
    }
    Ok(())
}

/// Returns the lookahead for `proposal`, from the sizes that it claims. Lying does not help: a proposal that
/// understates its sizes cannot be unpacked, and does not become a block.
fn lookahead(proposal: &PackedProposal) -> u64 {
    let is_request = |envelope: &PackedEnvelope| matches!(envelope.statement, SignedHeader::Request(_));
    if proposal.envelopes.iter().any(is_request) {
        return WITH_REQUEST;
    }
    let certificates = proposal.certificates.iter().map(|der| der.len() as u64);
    let envelopes = proposal.envelopes.iter().map(|envelope| {
        // An envelope without calls still has a signature to check.
        let calls = envelope.calls().saturating_add(1);
        calls
            .saturating_mul(CALL_BYTES)
            .saturating_add(envelope.unpacked_size())
    });
    let bytes = certificates.chain(envelopes).fold(1, u64::saturating_add);
    (WINDOW_BYTES / bytes).clamp(MIN_LOOKAHEAD, MAX_LOOKAHEAD)
}
