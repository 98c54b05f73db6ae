//! Cross-checks with a peer that can call this one but cannot be called, for example while it moves to another address.
//!
//! Each peer sends an empty question every second. The reply then carries this peer's question, and the next call brings the answer.

use super::answer::find_rival;
use super::relayed_blocks::Sending;
use crate::links::Link;
use crate::node::Node;
use e2l_client::wire::{CrossCheckRequest, RelayedAnswer, RelayedQuestion};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// A peer that has not called for this long is not expected to fetch a question.
const CALL_COUNTS: Duration = Duration::from_secs(3);
/// Longest wait for the reply to an empty question.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Pause before each answer. It bounds the work that a liar's cross-checks cause.
const PAUSE: Duration = Duration::from_millis(50);
/// The pause while a block is being sent.
const TRANSFER_PAUSE: Duration = Duration::from_millis(1);

/// The questions that wait for other peers, by their Raft ids.
pub struct Relay {
    first_id: u64,
    peers: Mutex<BTreeMap<u64, Mailbox>>,
}

#[derive(Default)]
struct Mailbox {
    /// Whether this peer's last call to the other one has failed.
    is_unreachable: bool,
    /// When the other peer last brought an answer, if that was while it was unreachable.
    called: Option<Instant>,
    /// Number of questions so far.
    count: u64,
    /// Oldest first. There is one for each task that is asking.
    open: Vec<(RelayedQuestion, oneshot::Sender<RelayedAnswer>)>,
}

impl Relay {
    /// `first_id` must differ at each start, so that a late answer fits no question of the next process.
    pub fn new(first_id: u64) -> Self {
        Self {
            first_id,
            peers: Mutex::default(),
        }
    }

    fn with<T>(&self, peer: u64, change: impl FnOnce(&mut Mailbox) -> T) -> T {
        let mut peers = self.peers.lock();
        let mailbox = peers.entry(peer).or_default();
        mailbox.open.retain(|(_, asker)| !asker.is_closed());
        change(mailbox)
    }

    /// Notes whether a call to a peer has succeeded.
    pub(super) fn on_outgoing(&self, peer: u64, has_succeeded: bool) {
        self.with(peer, |mailbox| {
            mailbox.is_unreachable = !has_succeeded;
            mailbox.called.take_if(|_| has_succeeded);
        });
    }

    /// Takes the answer that a peer's call brings. Returns the question for the reply, which is empty if none is open.
    /// Returns `None` if that peer can be called.
    pub(super) fn on_incoming(
        &self,
        peer: u64,
        answer: Option<RelayedAnswer>,
        now: Instant,
    ) -> Option<RelayedQuestion> {
        self.with(peer, |mailbox| {
            // A peer whose calls bring no answer is not waited for.
            if mailbox.is_unreachable && answer.is_some() {
                mailbox.called = Some(now);
            }
            if let Some(answer) = answer
                && let Some(place) = mailbox
                    .open
                    .iter()
                    .position(|(question, _)| question.id == answer.id)
            {
                let (_, asker) = mailbox.open.remove(place);
                // The asker may have just given up.
                let _ = asker.send(answer);
            }
            let oldest = mailbox.open.first().map(|(question, _)| question);
            mailbox
                .is_unreachable
                .then(|| oldest.cloned().unwrap_or_default())
        })
    }

    /// Whether a peer cannot be called, but has brought an answer lately. A peer that has crashed made its last call before it became unreachable.
    pub fn is_one_way(&self, peer: u64, now: Instant) -> bool {
        let called = self.with(peer, |mailbox| mailbox.called);
        called.is_some_and(|at| now < at + CALL_COUNTS)
    }

    /// Offers a question to a peer until the receiver is dropped. The question gets its id here.
    pub(super) fn offer(&self, peer: u64, mut question: RelayedQuestion) -> oneshot::Receiver<RelayedAnswer> {
        let (sender, receiver) = oneshot::channel();
        self.with(peer, |mailbox| {
            mailbox.count += 1;
            question.id = self.first_id.wrapping_add(mailbox.count);
            mailbox.open.push((question, sender));
        });
        receiver
    }
}

/// Sends a peer an empty question, and answers the questions in its replies until it has no more.
pub(super) async fn answer_relayed(node: &Arc<Node>, link: &Link) {
    let (peer, mut answer, mut sending) = (link.peer.raft_id, None, Sending::default());
    // A stopping peer has closed its port. The others must not begin to wait for its answers.
    while !node.stopping.has_begun() {
        let request = CrossCheckRequest {
            answer: answer.take(),
            ..CrossCheckRequest::default()
        };
        let reply = link.cross_check(request, TIMEOUT).await;
        node.relay.on_outgoing(peer, reply.is_ok());
        let Some(question) = reply.ok().and_then(|reply| reply.question) else {
            return;
        };
        let block = match question.block {
            Some(asked) => sending.part(node, asked).await,
            None => None,
        };
        let found = find_rival(node, peer, question.height, &question.proposals).await;
        answer = found.ok().map(|found| RelayedAnswer {
            id: question.id,
            rival: found.rival,
            executed: found.executed,
            block,
        });
        let is_transfer = sending.is_under_way() && question.height == 0;
        tokio::time::sleep(if is_transfer { TRANSFER_PAUSE } else { PAUSE }).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_after_a_failure_shows_a_one_way_line() {
        let (relay, now) = (Relay::new(0), Instant::now());
        assert_eq!(relay.on_incoming(1, None, now), None);
        relay.on_outgoing(1, false);
        assert!(relay.on_incoming(1, None, now).is_some());
        assert!(!relay.is_one_way(1, now));
        relay.on_incoming(1, Some(RelayedAnswer::default()), now);
        assert!(relay.is_one_way(1, now) && !relay.is_one_way(1, now + CALL_COUNTS));
        relay.on_outgoing(1, true);
        assert!(!relay.is_one_way(1, now));
    }

    #[test]
    fn an_answer_counts_only_for_its_question_and_from_the_peer_that_was_asked() {
        let (relay, now) = (Relay::new(0), Instant::now());
        relay.on_outgoing(1, false);
        let ask = || {
            let waiting = relay.offer(1, RelayedQuestion::default());
            let id = relay.on_incoming(1, None, now).unwrap().id;
            (
                waiting,
                Some(RelayedAnswer {
                    id,
                    ..RelayedAnswer::default()
                }),
            )
        };
        let (_, late) = ask();
        let (mut waiting, answer) = ask();
        relay.on_incoming(1, late, now);
        relay.on_incoming(2, answer.clone(), now);
        assert!(waiting.try_recv().is_err());
        assert_eq!(
            relay.on_incoming(1, answer, now),
            Some(RelayedQuestion::default())
        );
        assert!(waiting.try_recv().is_ok());
    }
}
