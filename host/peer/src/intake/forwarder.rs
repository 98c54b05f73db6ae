//! Sends what this peer has taken to the leader, in order, and again to the next leader. A leader that does not reach this peer
//! can still be reached from here: the others say who it is.

use super::Intake;
use super::admission::QUOTA_RETRY_MS;
use super::pool::Pooled;
use crate::sync::{Link, Peers, named_by_others};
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

/// Most bytes in one message; one envelope always goes.
const MAX_BYTES: usize = 4 << 20;
/// On a slow line, messages shrink to this many bytes.
const SLOW_LINE_BYTES: usize = 128 << 10;
/// A message that takes longer makes the next one smaller.
const SLOW_MESSAGE: Duration = Duration::from_secs(2);
/// Pause after a leader could not take something.
const PAUSE: Duration = Duration::from_millis(20);
/// How long a leader may lack what comes before a batch: it may still be executing it.
const GAP_TIMEOUT: Duration = Duration::from_secs(3);

/// When a sender may ask again whose envelope only the leader refuses, milliseconds.
const AGAIN_MS: u64 = 1000;

/// How often a peer that hears no leader looks whom the others name.
const LOOK: Duration = Duration::from_millis(500);

/// Envelopes that still wait after this time are forwarded again. The leader may have dropped them, and no block would show that.
const TAKEN_FOR: Duration = Duration::from_secs(25);

/// Leaders one after the other. What one has taken is sent again to the next, also when both say that they lead the same term:
/// then one of them lies.
#[derive(Debug, Default)]
struct Leads {
    number: u64,
    /// Term and Raft id.
    last: (u64, u64),
    /// When this number began.
    since: Option<Instant>,
}

impl Leads {
    /// The number of this lead, which is the last one or a new one. After [`TAKEN_FOR`] it is a new one, so that what still waits is sent again.
    fn number(&mut self, term: u64, leader: u64, now: Instant) -> u64 {
        if self.last != (term, leader) || self.since.is_none_or(|since| now >= since + TAKEN_FOR) {
            (self.last, self.since) = ((term, leader), Some(now));
            self.number += 1;
        }
        self.number
    }
}

/// Who takes this peer's work: term and Raft id. A peer that hears no leader, such as one without a vote, goes by what the others say.
fn leader(peers: &Peers, leadership: &Leadership) -> Option<(u64, u64)> {
    let named = || named_by_others(peers, Instant::now()).map(|named| (named.term, named.raft_id));
    leadership
        .leader
        .map(|leader| (leadership.term, leader))
        .or_else(named)
}

/// Waits until another leads than this one.
async fn replaced(peers: &Peers, leadership: &mut watch::Receiver<Leadership>, known: (u64, u64)) {
    loop {
        let ended = tokio::select! {
            changed = leadership.changed() => changed.is_err(),
            () = tokio::time::sleep(LOOK) => false,
        };
        if ended {
            // Nobody tells any more.
            return std::future::pending().await;
        }
        let now = leadership.borrow_and_update().clone();
        if leader(peers, &now).is_some_and(|other| other != known) {
            return;
        }
    }
}

/// Runs until the process ends.
pub async fn forward(intake: Arc<Intake>, peers: Arc<Peers>, mut leadership: watch::Receiver<Leadership>) {
    let mut changes = intake.pool.changes();
    let (mut gaps, mut leads) = (HashMap::new(), Leads::default());
    let mut room = MAX_BYTES;
    loop {
        changes.mark_unchanged();
        let now = leadership.borrow_and_update().clone();
        let to = leader(&peers, &now).and_then(|(term, leader)| {
            let link = peers.links.get(leader)?;
            let lead = leads.number(term, leader, Instant::now());
            let waiting = intake.pool.to_forward(lead, room);
            (!waiting.is_empty()).then_some((link, lead, waiting))
        });
        if let Some((link, lead, waiting)) = to {
            let (began, sent) = (Instant::now(), waiting.iter().map(Pooled::size).sum());
            // Large messages have much time. A leader that is lost takes none of it: the next one gets them at once.
            tokio::select! {
                taken = forward_some(&intake, &link, lead, waiting, &mut gaps) => if !taken {
                    tokio::time::sleep(PAUSE).await;
                },
                () = replaced(&peers, &mut leadership, leads.last) => {}
            }
            room = next_room(room, sent, began.elapsed());
            continue;
        }
        tokio::select! {
            _ = changes.changed() => {}
            _ = leadership.changed() => {}
            () = tokio::time::sleep(LOOK), if intake.has_work() => {}
        }
    }
}

/// The size limit for the next message, from the last one's limit, size and duration. Sizes are in bytes.
///
/// A new batch waits for the message that is under way. One actor can fill every message, so none should take long.
fn next_room(room: usize, sent: usize, took: Duration) -> usize {
    let fits =
        (sent as u128 * SLOW_MESSAGE.as_millis() / took.as_millis().max(1)).min(MAX_BYTES as u128) as usize;
    let next = if sent > room {
        // That was one large envelope. The other actors get as much in their turn.
        sent
    } else if took > SLOW_MESSAGE {
        fits
    } else {
        fits.max(room)
    };
    next.clamp(SLOW_LINE_BYTES, MAX_BYTES)
}

/// Returns whether the leader took all of it.
async fn forward_some(
    intake: &Intake,
    link: &Link,
    lead: u64,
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
    // What follows a batch that was not taken cannot be taken either; other senders are not held up.
    let mut held_up: HashSet<Member> = HashSet::new();
    gaps.retain(|_, since| since.elapsed() < TAKEN_FOR);
    for (pooled, outcome) in waiting.iter().zip(reply.outcomes) {
        let outcome = shortened(outcome);
        let sender = pooled.envelope.sender();
        if held_up.contains(sender) {
            continue;
        }
        match outcome.reason() {
            // A request may be on the leader's ledger, and not on this one yet.
            Reason::Unspecified | Reason::Duplicate => {
                gaps.remove(sender);
                intake.pool.forwarded(&pooled.envelope.source(), lead);
            }
            // It would fill every message to the leader until its sender may write again, and keep others from it.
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

/// What the senders of an envelope are told when the leader refuses it: to send it again, so that this peer judges it anew.
///
/// It is never a final refusal. The leader may lie, and a sender may have signed the envelope again with a newer certificate.
fn send_again(leaders: &Refusal) -> Refusal {
    let why = format!("the leader refuses it: {}", leaders.message);
    Refusal {
        retry_after_ms: AGAIN_MS,
        ..refusal(Reason::Unavailable, why)
    }
}

/// Since when the leader lacks what comes before this sender's batch.
fn since(gaps: &mut HashMap<Member, Instant>, sender: &Member) -> Instant {
    *gaps.entry(sender.clone()).or_insert_with(Instant::now)
}

/// Removes a refused envelope and its collector's later batches from the pool. Sends the refusal to their waiting clients.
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
        let (mut leads, now) = (Leads::default(), Instant::now());
        let first = leads.number(7, 1, now);
        assert_eq!(leads.number(7, 1, now + TAKEN_FOR / 2), first);
        assert!(leads.number(7, 1, now + TAKEN_FOR) > first);
    }

    #[test]
    fn what_a_liar_took_is_sent_again_to_who_leads_the_same_term() {
        let (mut leads, now) = (Leads::default(), Instant::now());
        let first = leads.number(7, 1, now);
        assert_eq!(
            leads.number(7, 1, now),
            first,
            "heard or named, it is the same lead"
        );
        let second = leads.number(7, 2, now);
        assert!(second > first);
        assert!(leads.number(8, 2, now) > second);
    }
}
