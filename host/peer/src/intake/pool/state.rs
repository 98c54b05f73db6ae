//! The pool's state: the waiting envelopes and their running totals.

use super::entry::{Capacity, Entry, Load, Pooled};
use super::fair_queue::FairQueue;
use super::queue::{Queue, Removed};
use super::requests::{CutRequests, Requests};
use e2l_ledger::{Digest, Member};
use std::collections::{BTreeMap, HashMap};

/// The state that the pool's lock guards.
#[derive(Default)]
pub struct PoolState {
    pub queues: BTreeMap<Member, Queue>,
    pub requests: Requests,
    /// The counter from which the tickets in `round` are taken.
    pub clock: u64,
    /// Bytes of all waiting envelopes.
    pub held: usize,
    /// The Raft term for which the `proposed` marks are valid.
    proposing: u64,
    /// The total size of the envelopes that are not proposed yet.
    pub unproposed: Load,
    /// Bytes of each actor's batches.
    pub held_by: HashMap<String, usize>,
    /// The senders that have batches to propose. Each entry has a unique number, its ticket. If the sender's
    /// queue no longer has that ticket, the entry is stale and is skipped.
    pub round: FairQueue<(Member, u64)>,
    /// The forwarding round for which the `forwarded` marks are valid.
    forwarding: u64,
    /// The actor whose envelope began the last message to the leader.
    pub began_forwarding: String,
    /// Whether batches go before requests into the next block.
    pub batches_first: bool,
}

impl PoolState {
    /// Sets the Raft term. In a new term, every envelope counts as not proposed.
    pub fn propose_in(&mut self, term: u64) {
        if self.proposing != term {
            self.proposing = term;
            self.unpropose();
        }
    }

    pub fn unpropose(&mut self) {
        self.unproposed = Load::default();
        self.round = FairQueue::default();
        for request in self.requests.values_mut() {
            request.proposed = false;
            self.unproposed += request.entry.load;
        }
        for (member, queue) in &mut self.queues {
            queue.unpropose();
            self.unproposed += queue.unproposed();
            self.clock += 1;
            queue.ticket = Some(self.clock);
            self.round.push(&member.actor, (member.clone(), self.clock));
        }
    }

    /// Sets the forwarding round. In a new round, every envelope counts as not forwarded.
    pub fn forward_in(&mut self, forwarding_round: u64) {
        if self.forwarding != forwarding_round {
            self.forwarding = forwarding_round;
            self.requests
                .values_mut()
                .for_each(|request| request.forwarded = false);
            self.queues.values_mut().for_each(Queue::unforward);
        }
    }

    /// See [`Requests::cut`].
    pub fn cut_requests(&mut self, room: &mut Capacity) -> CutRequests {
        let cut = self.requests.cut(room);
        self.unproposed -= cut.load;
        cut
    }

    /// Takes unproposed batches from the senders in turn while they fit into `room`, and marks them as
    /// proposed.
    pub fn cut_batches(&mut self, room: &mut Capacity) -> Vec<Pooled> {
        let mut cut = Vec::new();
        let PoolState {
            queues,
            round,
            unproposed,
            ..
        } = self;
        while let Some((member, ticket)) = round.current() {
            let Some(queue) = queues
                .get_mut(&*member)
                .filter(|queue| queue.ticket == Some(*ticket))
            else {
                round.pop();
                continue;
            };
            let Some(next) = queue.next_to_propose() else {
                queue.ticket = None;
                round.pop();
                continue;
            };
            if !room.take(next.load) {
                break;
            }
            *unproposed -= next.load;
            cut.push(next.pooled.clone());
            round.serve(next.cost());
            queue.proposed_one();
        }
        cut
    }

    pub fn remove_request(&mut self, id: &Digest) -> Option<Entry> {
        let request = self.requests.remove(id)?;
        self.held -= request.entry.held();
        if !request.proposed {
            self.unproposed -= request.entry.load;
        }
        Some(request.entry)
    }

    /// Drops `sender`'s queue if it is empty. Empty queues could pile up, because an actor can create any
    /// number of senders.
    pub fn forget_if_empty(&mut self, sender: &Member) {
        if self.queues.get(sender).is_none_or(|queue| queue.len() > 0) {
            return;
        }
        self.queues.remove(sender);
        // Remove stale entries only now and then: doing so for each sender would take quadratic time.
        if self.round.len() > 2 * self.queues.len() {
            let Self { queues, round, .. } = self;
            round.retain(|(member, ticket)| {
                queues
                    .get(member)
                    .is_some_and(|queue| queue.ticket == Some(*ticket))
            });
        }
    }

    pub fn account(&mut self, gone: &Removed) {
        self.held -= gone.held();
        if let Some(held) = gone
            .entries
            .first()
            .and_then(|entry| self.held_by.get_mut(entry.actor()))
        {
            *held -= gone.held();
        }
        self.unproposed -= gone.unproposed;
    }
}
