//! How far above its newest block a follower takes a proposal.
//!
//! A follower must execute every proposal that it has taken and that gets committed, also after the leader has gone. So the more work
//! a proposal may be, the later it is taken. The rule looks only at the proposal and the newest height. What one peer has taken, any
//! other therefore takes at the same height, and a later leader can always pass its log on.

use crate::chain::check_certificates;
use e2l_ledger::{PackedEnvelope, PackedProposal, StatementHeader};

/// Heights ahead for the smallest proposals: those of two full messages.
const FARTHEST: u64 = 128;
/// Heights ahead for the largest batches.
const NEAREST: u64 = 8;
/// Heights ahead for a proposal with a request, which may take seconds. An honest leader has three proposals under way at most.
const WITH_REQUEST: u64 = 4;
/// A follower takes about this much of equal proposals ahead, bytes.
const WINDOW_BYTES: u64 = 16 << 20;
/// What a call counts besides its own bytes.
const CALL_BYTES: u64 = 512;

/// Checks that a follower whose newest block has height `newest` may take the proposal now.
///
/// # Errors
/// Why it must wait.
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

/// Sizes are those that the proposal claims. One that understates them cannot be unpacked, and becomes no block.
fn lookahead(proposal: &PackedProposal) -> u64 {
    let is_request = |envelope: &PackedEnvelope| matches!(envelope.statement, StatementHeader::Request(_));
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
    (WINDOW_BYTES / bytes).clamp(NEAREST, FARTHEST)
}
