//! Detects a leader that puts new batches into a block with an old time. Readers select blocks by time, and
//! would miss those events.
//!
//! An old block time alone proves nothing, because a follower that lags is sent old blocks. A batch that is
//! newer than its block proves nothing either, because the collector's clock may be ahead. Even an honest
//! proposal can show both signs, and refusing it could stop ordering. So a small difference only raises an
//! alarm.
//!
//! This check depends on clocks. It is therefore not a rule of the ledger, and is skipped for fetched final
//! blocks.

use super::block_time::TimeError;
use crate::base::Cause;
use crate::chain::{Chain, check_signed};
use crate::intake::Pooled;
use crate::sync::Peers;
use e2l_client::UNNOTICED_BACKDATING_NANO;
use e2l_ledger::{Certificate, Envelope, PackedProposal, ProposalHeader, SignedHeader, SignedProposal};
use e2l_reader::rfc3339;
use tokio::time::Instant;

const SECOND: i64 = 1_000_000_000;
/// Most backdating that is accepted, in nanoseconds. It must be less than a day, or events are filed under
/// the wrong day.
const REFUSED_NANO: i64 = 12 * 3600 * SECOND;

/// Checks that a block proposal from the peer with Raft id `sender` is not backdated too far.
///
/// # Errors
/// The proposal is backdated too far, or this peer cannot tell yet.
pub fn check_not_backdated(peers: &Peers, sender: u64, proposal: &PackedProposal) -> Result<(), TimeError> {
    let chain = &peers.chain;
    let (config, header) = (chain.config(), &proposal.header);
    let batches = || {
        proposal
            .envelopes
            .iter()
            .filter_map(|envelope| match &envelope.statement {
                SignedHeader::Batch(batch) => Some(batch.created_nano),
                SignedHeader::Request(_) => None,
            })
    };
    if behind_nano(header.time_nano, batches(), i64::MAX) <= REFUSED_NANO {
        return Ok(());
    }
    // Check the signature before the clock. Otherwise this peer could accept a forged header that names this
    // peer as its signer, and would be blamed when it passes that header on.
    let certificate =
        check_signed(chain, &proposal.clone().without_envelopes()).map_err(TimeError::SignerUnknown)?;
    let (behind, signer) = (
        behind_nano(header.time_nano, batches(), peers.process.now_nano()),
        &header.leader.actor,
    );
    if behind <= REFUSED_NANO
        || is_void_for_good(chain, header, &certificate)
        || header.time_nano <= peers.clocks.accepted_nano()
        // If the sender is not the signer, we assume that one of the two is honest and has checked the time.
        || config.actor_of_raft_id(sender).is_some_and(|(actor, _)| actor.name != *signer)
        || is_executed_elsewhere(peers, header)
    {
        return Ok(());
    }
    let is_heard = |actor: &str| actor == signer || peers.contacts.is_linked(actor);
    if peers.clocks.has_just_started(Instant::now()) && !chain.other_voters(&config).all(is_heard) {
        return Err(TimeError::ClocksUnknown);
    }
    Err(TimeError::Refused(describe(header, behind)))
}

/// Raises the alarm if a block proposal that is being executed looks backdated. If one leader backdates
/// several blocks, the alarm keeps naming the first, which has the earliest time.
pub fn report_backdated(peers: &Peers, proposal: &SignedProposal) {
    let batches = proposal
        .envelopes
        .iter()
        .filter_map(|envelope| created_nano(envelope));
    let behind = behind_nano(proposal.header.time_nano, batches, peers.process.now_nano());
    if behind > UNNOTICED_BACKDATING_NANO && !is_executed_elsewhere(peers, &proposal.header) {
        peers.process.alarms.raise_once(
            Cause::Backdated(proposal.header.leader.actor.clone()),
            describe(&proposal.header, behind),
        );
    }
}

/// Returns whether this peer's clock is so far behind that all followers would soon refuse, as backdated, a
/// block proposal with this time and the envelopes in `cut`.
pub fn would_be_backdated(peers: &Peers, time_nano: i64, cut: &[Pooled]) -> bool {
    let batches = cut.iter().filter_map(|pooled| created_nano(&pooled.envelope));
    let config = peers.chain.config();
    let clocks = peers
        .chain
        .other_voters(&config)
        .filter_map(|actor| peers.clocks.of(actor, Instant::now()));
    let slowest = clocks.map(|clock| clock.earliest_nano).min();
    slowest.is_some_and(|clock| behind_nano(time_nano, batches, clock) > REFUSED_NANO / 2)
}

/// Returns whether this block proposal can never become a block. Such a proposal is not refused as backdated:
/// a liar could have signed it with an honest peer's old key, and the refusal would blame that peer.
fn is_void_for_good(chain: &Chain, header: &ProposalHeader, signer: &Certificate) -> bool {
    let newest = &chain.newest().header;
    header.height <= newest.height
        || header.time_nano < newest.time_nano
        || !(signer.not_before()..=signer.not_after()).contains(&header.time_nano.div_euclid(SECOND))
        || chain.config().revokes(signer)
}

/// Returns whether a voter other than the signer claims to have executed this height.
fn is_executed_elsewhere(peers: &Peers, header: &ProposalHeader) -> bool {
    let config = peers.chain.config();
    let mut others = peers
        .chain
        .other_voters(&config)
        .filter(|actor| *actor != header.leader.actor);
    others.any(|actor| peers.contacts.heights(actor).0 >= header.height)
}

fn describe(header: &ProposalHeader, behind_nano: i64) -> String {
    format!(
        "{} has dated block {} at {}, which is {} s before one of its batches and this peer's clock; that can hide events from \
         readings by time: see \"A block is backdated\" in docs/how-to/alarms.md",
        header.leader.actor,
        header.height,
        rfc3339(header.time_nano),
        behind_nano / SECOND,
    )
}

fn created_nano(envelope: &Envelope) -> Option<i64> {
    match envelope {
        Envelope::Batch(batch) => Some(batch.header.created_nano),
        Envelope::Request(_) => None,
    }
}

/// Returns how far `time_nano` is behind both the newest of `batches` and the clock, or 0 without batches.
fn behind_nano(time_nano: i64, batches: impl Iterator<Item = i64>, clock_nano: i64) -> i64 {
    batches
        .max()
        .map_or(0, |newest| newest.min(clock_nano).saturating_sub(time_nano))
}
