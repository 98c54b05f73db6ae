//! Notices a leader that puts new batches into a block with an old time. Readers select blocks by time, and would miss those events.
//!
//! An old time alone proves nothing, because a follower that lags is sent old blocks. A newer batch alone proves nothing either, because
//! its collector's clock may be ahead. Even both can meet in an honest proposal, and refusing that can stop ordering. So a small
//! difference only raises an alarm. This check depends on clocks. It is not a rule of the ledger, and proven blocks skip it.

use crate::block_time::{TimeError, other_voters};
use crate::node::Node;
use crate::pool::Pooled;
use crate::votes_in::now_nano;
use e2l_client::UNNOTICED_BACKDATING_NANO;
use e2l_ledger::{Envelope, PackedProposal, StatementHeader};
use e2l_reader::rfc3339;
use std::time::Instant;

const SECOND: i64 = 1_000_000_000;
/// A proposal that is dated back further is refused. It must be less than a day, or events are filed under the wrong day.
const REFUSED_NANO: i64 = 12 * 3600 * SECOND;

/// Checks a proposal that comes from the peer with this Raft id, and raises the alarm if it looks backdated.
///
/// # Errors
/// It is dated back too far, or this peer has just started and cannot tell yet.
pub fn check_not_backdated(node: &Node, sender: u64, proposal: &PackedProposal) -> Result<(), TimeError> {
    let (config, header) = (node.config(), &proposal.header);
    let batches = proposal
        .envelopes
        .iter()
        .filter_map(|envelope| match &envelope.statement {
            StatementHeader::Batch(batch) => Some(batch.created_nano),
            StatementHeader::Request(_) => None,
        });
    let behind = behind_nano(header.time_nano, batches, now_nano());
    let signer = &header.leader.actor;
    if behind <= UNNOTICED_BACKDATING_NANO
        || header.height <= node.newest().header.height
        || header.time_nano <= node.clocks.accepted_nano()
        // If another actor passes it on, one of the two is honest and has checked it.
        || config.actor_of_raft_id(sender).is_some_and(|(actor, _)| actor.name != *signer)
    {
        return Ok(());
    }
    let others = || other_voters(node, &config).filter(|actor| actor != signer);
    // Another voter has taken this height. If that was another proposal, the cross-check stops this one.
    if node.with_finality(|finality| others().any(|actor| finality.claimed(actor) >= header.height)) {
        return Ok(());
    }
    if node.clocks.has_just_started(Instant::now())
        && !others().all(|actor| node.heard_peers.is_linked(actor))
    {
        return Err(TimeError::ClocksUnknown);
    }
    let found = format!(
        "{signer:.64} has dated block {} at {}, which is {} s before one of its batches and this peer's clock: see \"A block is \
         backdated\" in docs/operations/recovery.md",
        header.height,
        rfc3339(header.time_nano),
        behind / SECOND,
    );
    if behind > REFUSED_NANO {
        return Err(TimeError::Refused(found));
    }
    // The first such block has the earliest time, which readers need to know.
    node.alarms.tell_first("backdated block", found);
    Ok(())
}

/// Whether this peer's clock is so slow that all followers would soon refuse a proposal with this time and these envelopes.
pub fn would_be_backdated(node: &Node, time_nano: i64, cut: &[Pooled]) -> bool {
    let batches = cut.iter().filter_map(|pooled| match &*pooled.envelope {
        Envelope::Batch(batch) => Some(batch.header.created_nano),
        Envelope::Request(_) => None,
    });
    let config = node.config();
    let clocks = other_voters(node, &config).filter_map(|actor| node.clocks.of(actor, Instant::now()));
    let slowest = clocks.map(|clock| clock.earliest_nano).min();
    slowest.is_some_and(|clock| behind_nano(time_nano, batches, clock) > REFUSED_NANO / 2)
}

/// How far a time is behind both the newest of these batches and a clock; 0 without batches.
fn behind_nano(time_nano: i64, batches: impl Iterator<Item = i64>, clock_nano: i64) -> i64 {
    batches
        .max()
        .map_or(0, |newest| newest.min(clock_nano).saturating_sub(time_nano))
}
