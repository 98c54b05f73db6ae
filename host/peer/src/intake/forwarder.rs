//! Forwards the pool's envelopes to the leader in order, and again when the leader changes.
//!
//! If this peer gets no Raft messages from a leader, it may still be able to call the leader. So it then
//! forwards to the leader that the other peers report.

use super::Intake;
use super::admission::QUOTA_RETRY_MS;
use super::pool::Pooled;
use crate::sync::{Link, Peers, reported_leader};
use e2l_consensus::Leadership;
use e2l_ledger::{Canonical, Member};
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::{ForwardRequest, ForwardedEnvelope, Refusal};
use e2l_transport::{refusal, shortened};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// Most bytes in one message. A single larger envelope is still sent.
const MAX_BYTES: usize = 4 << 20;
/// The size limit of a message shrinks on slow links, but not below this many bytes.
const SLOW_LINE_BYTES: usize = 128 << 10;
/// If sending a message takes longer than this, the next message is made smaller.
const SLOW_MESSAGE: Duration = Duration::from_secs(2);
/// Pause after the leader has not accepted all envelopes.
const PAUSE: Duration = Duration::from_millis(20);
/// If the leader reports that a batch's predecessor is missing, the batch is retried for this long before it
/// is refused. The leader may still be executing the predecessor.
const GAP_TIMEOUT: Duration = Duration::from_secs(3);

/// If this peer has admitted an envelope but the leader refuses it, the sender is told to retry after this
/// many milliseconds.
const RETRY_MS: u64 = 1000;

/// How often to check which leader the other peers report, while Raft knows no leader here.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Envelopes that still wait after this time are forwarded again, because the leader may have dropped them
/// without telling this peer.
const RESEND_AFTER: Duration = Duration::from_secs(25);

/// Numbers the rounds of forwarding. In each new round, all waiting envelopes are sent again.
///
/// A change of leader starts a new round even if the Raft term stays the same. (One of the two leaders is
/// then lying.)
#[derive(Debug, Default)]
struct ForwardingRounds {
    number: u64,
    /// The term and the leader's Raft id in this round.
    last: (u64, u64),
    /// When this round began.
    since: Option<Instant>,
}

impl ForwardingRounds {
    /// Returns the current round. A new one begins if the term or leader has changed, or after
    /// [`RESEND_AFTER`].
    fn number(&mut self, term: u64, leader: u64, now: Instant) -> u64 {
        if self.last != (term, leader) || self.since.is_none_or(|since| now >= since + RESEND_AFTER) {
            (self.last, self.since) = ((term, leader), Some(now));
            self.number += 1;
        }
        self.number
    }
}

/// Returns the term and Raft id of the leader. If Raft knows no leader here, as on a non-voter, returns the
/// leader that the other peers report.
fn leader(peers: &Peers, leadership: &Leadership) -> Option<(u64, u64)> {
    let named = || reported_leader(peers, Instant::now()).map(|named| (named.term, named.raft_id));
    leadership
        .leader
        .map(|leader| (leadership.term, leader))
        .or_else(named)
}

/// Waits until the term or leader differs from `known`.
async fn replaced(peers: &Peers, leadership: &mut watch::Receiver<Leadership>, known: (u64, u64)) {
    loop {
        let ended = tokio::select! {
            changed = leadership.changed() => changed.is_err(),
            () = tokio::time::sleep(POLL_INTERVAL) => false,
        };
        if ended {
            // The channel is closed, so no change will come.
            return std::future::pending().await;
        }
        let now = leadership.borrow_and_update().clone();
        if leader(peers, &now).is_some_and(|other| other != known) {
            return;
        }
    }
}

/// Forwards the pool's envelopes to the leader until the process ends.
pub async fn forward(intake: Arc<Intake>, peers: Arc<Peers>, mut leadership: watch::Receiver<Leadership>) {
    let mut changes = intake.pool.changes();
    let (mut gaps, mut rounds) = (HashMap::new(), ForwardingRounds::default());
    let mut room = MAX_BYTES;
    loop {
        changes.mark_unchanged();
        let now = leadership.borrow_and_update().clone();
        let to = leader(&peers, &now).and_then(|(term, leader)| {
            let link = peers.links.get(leader)?;
            let round = rounds.number(term, leader, Instant::now());
            let waiting = intake.pool.to_forward(round, room);
            (!waiting.is_empty()).then_some((link, round, waiting))
        });
        if let Some((link, round, waiting)) = to {
            let (began, sent) = (Instant::now(), waiting.iter().map(Pooled::size).sum());
            // A large message has a long timeout. If the leader changes meanwhile, abandon the call instead
            // of waiting for that timeout.
            tokio::select! {
                taken = forward_some(&intake, &link, round, waiting, &mut gaps) => if !taken {
                    tokio::time::sleep(PAUSE).await;
                },
                () = replaced(&peers, &mut leadership, rounds.last) => {}
            }
            room = next_room(room, sent, began.elapsed());
            continue;
        }
        tokio::select! {
            _ = changes.changed() => {}
            _ = leadership.changed() => {}
            () = tokio::time::sleep(POLL_INTERVAL), if intake.has_work() => {}
        }
    }
}

/// Returns the size limit of the next message, from the last message's limit, size and duration. Sizes are in
/// bytes.
///
/// A new batch must wait until the current message is sent, and one busy actor can fill every message. So the
/// limit is chosen to keep each message short in time.
fn next_room(room: usize, sent: usize, took: Duration) -> usize {
    let fits =
        (sent as u128 * SLOW_MESSAGE.as_millis() / took.as_millis().max(1)).min(MAX_BYTES as u128) as usize;
    let next = if sent > room {
        // The last message was a single envelope above the limit. To be fair, allow the other actors as many
        // bytes in the next one.
        sent
    } else if took > SLOW_MESSAGE {
        fits
    } else {
        fits.max(room)
    };
    next.clamp(SLOW_LINE_BYTES, MAX_BYTES)
}

/// Sends `waiting` to the leader and handles its verdicts. Returns whether it accepted every envelope.
async fn forward_some(
    intake: &Intake,
    link: &Link,
    round: u64,
    waiting: Vec<Pooled>,
    gaps: &mut HashMap<Member, Instant>,
) -> bool {
    let envelopes = waiting.iter().map(|pooled| ForwardedEnvelope {
        packed: pooled.packed().encode().into(),
        certificate: pooled.certificate.der().to_vec().into(),
        ..ForwardedEnvelope::default()
    });
    let request = ForwardRequest {
        envelopes: envelopes.collect(),
    };
    let reply = match link.forward(request, intake.chain.sharing_peers()).await {
        Ok(reply) => reply,
        Err(status) => {
            tracing::debug!(leader = %link.actor, status = %status.message(), "cannot forward");
            return false;
        }
    };
    let is_complete = reply.outcomes.len() >= waiting.len();
    // Once a sender's batch is not accepted, its later batches cannot be either. Other senders continue.
    let mut held_up: HashSet<Member> = HashSet::new();
    gaps.retain(|_, since| since.elapsed() < RESEND_AFTER);
    for (pooled, outcome) in waiting.iter().zip(reply.outcomes) {
        let outcome = shortened(outcome);
        let sender = pooled.envelope.sender();
        if held_up.contains(sender) {
            continue;
        }
        match outcome.reason() {
            // A duplicate is a request that the leader has executed and this peer has not yet.
            Reason::Unspecified | Reason::Duplicate => {
                gaps.remove(sender);
                intake.pool.forwarded(&pooled.envelope.source(), round);
            }
            // The sender's actor is over its quota. Drop the envelope: if it stayed, it would be resent in
            // every message to the leader, and crowd out other envelopes.
            Reason::Busy if outcome.retry_after_ms >= QUOTA_RETRY_MS => {
                let refused = Refusal {
                    retry_after_ms: QUOTA_RETRY_MS,
                    ..outcome
                };
                refuse(intake, pooled, &refused);
                held_up.insert(sender.clone());
            }
            Reason::Busy | Reason::Unavailable => {
                held_up.insert(sender.clone());
            }
            Reason::SequenceGap if since(gaps, sender).elapsed() < GAP_TIMEOUT => {
                held_up.insert(sender.clone());
            }
            _ => {
                gaps.remove(sender);
                refuse(intake, pooled, &send_again(&outcome));
                held_up.insert(sender.clone());
            }
        }
    }
    is_complete && held_up.is_empty()
}

/// Converts the leader's refusal into one that asks the sender to retry, so that this peer checks the
/// envelope again.
///
/// The leader's refusal is never passed on as permanent: the leader may lie, and the sender may have signed
/// the envelope again with a newer certificate.
fn send_again(leaders: &Refusal) -> Refusal {
    let why = format!("the leader refuses it: {}", leaders.message);
    Refusal {
        retry_after_ms: RETRY_MS,
        ..refusal(Reason::Unavailable, why)
    }
}

/// Returns when the leader first reported a sequence gap for `sender`.
fn since(gaps: &mut HashMap<Member, Instant>, sender: &Member) -> Instant {
    *gaps.entry(sender.clone()).or_insert_with(Instant::now)
}

/// Removes a refused envelope and its collector's later batches from the pool. Sends the refusal to their
/// waiting clients.
pub fn refuse(intake: &Intake, pooled: &Pooled, refused: &Refusal) {
    tracing::warn!(sender = %pooled.envelope.sender(), why = %refused.message, "a waiting envelope is refused");
    for dropped in intake.pool.drop_envelope(&pooled.envelope) {
        intake.waiters.refuse(&dropped, refused);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_shrink_on_a_slow_line_and_grow_again() {
        let (large, small) = (MAX_BYTES, SLOW_LINE_BYTES);
        assert_eq!(next_room(large, large, 4 * SLOW_MESSAGE), large / 4);
        assert_eq!(next_room(large, large, 100 * SLOW_MESSAGE), small);
        assert_eq!(next_room(small, small, SLOW_MESSAGE / 4), 4 * small);
        assert_eq!(next_room(large, 1000, SLOW_MESSAGE / 4), large);
    }

    #[test]
    fn one_actors_large_envelope_does_not_shrink_the_others_turn() {
        assert_eq!(next_room(SLOW_LINE_BYTES, MAX_BYTES, 4 * SLOW_MESSAGE), MAX_BYTES);
    }

    #[test]
    fn a_leaders_text_is_cut_before_it_is_copied() {
        let outcome = shortened(refusal(Reason::Busy, "é".repeat(1 << 20)));
        assert_eq!(outcome.message.chars().count(), 1000);
    }

    #[test]
    fn what_still_waits_after_a_while_is_sent_again_to_the_same_leader() {
        let (mut rounds, now) = (ForwardingRounds::default(), Instant::now());
        let first = rounds.number(7, 1, now);
        assert_eq!(rounds.number(7, 1, now + RESEND_AFTER / 2), first);
        assert!(rounds.number(7, 1, now + RESEND_AFTER) > first);
    }

    #[test]
    fn what_a_liar_took_is_sent_again_to_who_leads_the_same_term() {
        let (mut rounds, now) = (ForwardingRounds::default(), Instant::now());
        let first = rounds.number(7, 1, now);
        assert_eq!(
            rounds.number(7, 1, now),
            first,
            "heard or named, it is the same lead"
        );
        let second = rounds.number(7, 2, now);
        assert!(second > first);
        assert!(rounds.number(8, 2, now) > second);
    }
}
