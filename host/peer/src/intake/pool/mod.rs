//! The pool: admitted envelopes that are not on the ledger yet.
//!
//! It is bounded: a full pool refuses new envelopes and evicts nothing. A sender's batches leave in sequence
//! order. Actors take turns, and so do the senders of each actor.

mod entry;
mod fair_queue;
mod queue;
mod requests;
mod state;
#[cfg(test)]
mod tests;

pub use entry::{Load, Pooled};

use crate::base::PoolOptions;
use e2l_ledger::{
    Block, Digest, Envelope, EnvelopeSource, Inspection, Member, PackedEnvelope, SenderHead, SignedBatch,
};
use e2l_transport::refusal;
use e2l_transport::wire::Refusal;
use e2l_transport::wire::refusal::Reason;
use entry::{Capacity, Entry};
use fair_queue::FairQueue;
use parking_lot::Mutex;
use queue::Queue;
use state::PoolState;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use tokio::sync::watch;

/// Most envelopes in one message to the leader.
pub const MAX_FORWARDED: usize = 4096;

/// Requests up to this size, in bytes, are exempt from an actor's limit on large requests. Approvals and
/// removals are smaller.
const SMALL_REQUEST: usize = 4096;

/// The outcome of adding an envelope to the pool.
#[derive(Debug)]
pub enum Admission {
    /// The envelope is in the pool, whether new or already there.
    Waiting,
    /// This peer has already executed a batch with this number, or a later one, from the same sender.
    OnLedger,
}

/// The batches that have left the pool because of a block.
pub struct RemovedBatches {
    /// All removed batches, whether the block holds them or not.
    pub batches: Vec<EnvelopeSource>,
    /// The removed batches that conflict with a batch of the same number in the block.
    pub rivals: Vec<Pooled>,
}

/// The bounded pool of envelopes that wait for a block.
pub struct Pool {
    options: PoolOptions,
    inner: Mutex<PoolState>,
    changed: watch::Sender<u64>,
}

impl Pool {
    /// Creates an empty pool.
    pub fn new(options: PoolOptions) -> Self {
        Self {
            options,
            inner: Mutex::default(),
            changed: watch::Sender::new(0),
        }
    }

    /// Subscribes to a counter that changes when an envelope is added or may be proposed again.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    /// Adds an envelope. The inner error is the refusal: a sequence gap, a conflict, a duplicate request, or
    /// a full pool.
    ///
    /// `ledger_head` reads the last executed batch of a sender that has no queue yet. `is_on_ledger` tells
    /// whether a request is a duplicate. Both run under the pool's lock, so a new block cannot update the
    /// pool between the check and the insertion.
    ///
    /// # Errors
    /// `ledger_head` has failed.
    pub fn take<E>(
        &self,
        pooled: Pooled,
        ledger_head: impl FnOnce(&Member) -> Result<SenderHead, E>,
        is_on_ledger: impl FnOnce(&Envelope) -> bool,
    ) -> Result<Result<Admission, Refusal>, E> {
        let mut inner = self.inner.lock();
        let taken = match &*pooled.envelope.clone() {
            Envelope::Batch(batch) => {
                let sender = &batch.header.sender;
                if !inner.queues.contains_key(sender) {
                    let head = ledger_head(sender)?;
                    inner.queues.insert(sender.clone(), Queue::new(head));
                }
                let taken = self.take_batch(&mut inner, batch, pooled);
                inner.forget_if_empty(sender);
                taken
            }
            request @ Envelope::Request(_) if is_on_ledger(request) => Err(refusal(
                Reason::Duplicate,
                "this request is already on the ledger",
            )),
            Envelope::Request(request) => {
                let id = request.header.transaction_id();
                self.take_request(&mut inner, id, pooled)
            }
        };
        drop(inner);
        if matches!(taken, Ok(Admission::Waiting)) {
            self.changed.send_modify(|version| *version += 1);
        }
        Ok(taken)
    }

    fn take_batch(
        &self,
        inner: &mut PoolState,
        batch: &SignedBatch,
        pooled: Pooled,
    ) -> Result<Admission, Refusal> {
        // Only batches count here, because requests have a separate limit. With a shared limit, one actor
        // could fill the whole pool by sending both kinds.
        let free = self
            .options
            .max_bytes
            .saturating_sub(inner.held_by.values().sum());
        let header = &batch.header;
        let Some(queue) = inner.queues.get_mut(&header.sender) else {
            return Err(refusal(
                Reason::Unavailable,
                "the sender is not known yet: send it again",
            ));
        };
        if queue.head().covers(header) {
            return Ok(Admission::OnLedger);
        }
        if let Some(waiting) = queue.get((header.incarnation, header.sequence)) {
            if waiting.digest == pooled.envelope.signed_digest() {
                return Ok(Admission::Waiting);
            }
            return Err(refusal(
                Reason::Conflict,
                format!(
                    "batch {} of incarnation {} was sent before with another content: two batches may never \
                     have one number",
                    header.sequence, header.incarnation
                ),
            ));
        }
        let expected = queue.expected();
        if let Err(refused) = expected.check_next(header) {
            let expected_sequence = expected.sequence + 1;
            return Err(Refusal {
                expected_sequence,
                ..refusal(Reason::SequenceGap, refused.reason)
            });
        }
        let (size, of_actor) = (
            pooled.held(),
            inner.held_by.entry(header.sender.actor.clone()).or_default(),
        );
        if queue.held() + size > free
            || *of_actor + size > free.saturating_mul(3)
            || queue.len() >= self.options.max_batches_per_sender
        {
            return Err(busy());
        }
        let entry = Entry::new(pooled);
        *of_actor += entry.held();
        inner.held += entry.held();
        inner.unproposed += entry.load;
        queue.push(entry);
        if queue.ticket.is_none() {
            inner.clock += 1;
            queue.ticket = Some(inner.clock);
            inner
                .round
                .push(&header.sender.actor, (header.sender.clone(), inner.clock));
        }
        Ok(Admission::Waiting)
    }

    fn take_request(&self, inner: &mut PoolState, id: Digest, pooled: Pooled) -> Result<Admission, Refusal> {
        if inner.requests.get(&id).is_some() {
            return Ok(Admission::Waiting);
        }
        // The requests of the sender's own actor count twice. So an actor takes at most half of the room that
        // the other actors leave free.
        let entries = inner.requests.values().map(|request| &request.entry);
        // Batches do not count here. They pile up while no block becomes final, and a request may be the only
        // way to end such a stall.
        let held: usize = entries.clone().map(Entry::held).sum();
        let own =
            entries.filter(|entry| entry.pooled.envelope.sender().actor == pooled.envelope.sender().actor);
        let (count, bytes) = own.fold((0, 0), |(count, bytes), entry| (count + 1, bytes + entry.held()));
        let full = held + bytes + pooled.held() > self.options.max_bytes;
        // A large request may hold a component, which takes seconds to check. Allow only a few per actor, so
        // that a misbehaving actor leaves little work behind when it is removed.
        let is_surplus = count > 0
            && pooled.envelope.size() > SMALL_REQUEST
            && bytes + pooled.held() > self.options.max_bytes / 8;
        // Requests signed with the sender's own key count a third time. So a thief of that key leaves room
        // for the actor's other admins.
        let of_key = inner.requests.count_of_key(&pooled.certificate.key_digest());
        if full || is_surplus || inner.requests.len() + count + of_key >= self.options.max_requests {
            return Err(busy());
        }
        let entry = Entry::new(pooled);
        inner.held += entry.held();
        inner.unproposed += entry.load;
        inner.requests.insert(id, entry);
        Ok(Admission::Waiting)
    }

    /// Selects the envelopes for the next block proposal of the Raft term `term`, and marks them as proposed.
    ///
    /// Takes requests, and batches from each sender in turn, until the next envelope would exceed `limit`.
    /// The first envelope is taken whatever its size.
    pub fn cut(&self, term: u64, limit: Load) -> Vec<Pooled> {
        let mut inner = self.inner.lock();
        inner.propose_in(term);
        let mut room = Capacity::new(limit);
        // Batches and requests alternate in going first, so a flood of one kind delays the other by at most a
        // block.
        inner.batches_first = !inner.batches_first;
        if inner.batches_first {
            let mut cut = inner.cut_batches(&mut room);
            cut.extend(inner.cut_requests(&mut room).requests);
            return cut;
        }
        let mut cut = inner.cut_requests(&mut room);
        if !cut.is_full {
            cut.requests.extend(inner.cut_batches(&mut room));
        }
        cut.requests
    }

    /// Returns the total size of the envelopes that are not proposed in `term` yet.
    pub fn unproposed(&self, term: u64) -> Load {
        let mut inner = self.inner.lock();
        inner.propose_in(term);
        inner.unproposed
    }

    /// Returns whether any request is not proposed yet.
    pub fn has_requests(&self) -> bool {
        let inner = self.inner.lock();
        inner.requests.values().any(|request| !request.proposed)
    }

    /// Marks all envelopes as not proposed, after a block proposal has failed to become a block.
    pub fn unpropose(&self) {
        self.inner.lock().unpropose();
        self.changed.send_modify(|version| *version += 1);
    }

    /// Returns envelopes that were not forwarded in the round `forwarding_round`, chosen fairly among actors,
    /// up to `max_bytes` and [`MAX_FORWARDED`]. The first envelope is taken whatever its size.
    pub fn to_forward(&self, forwarding_round: u64, max_bytes: usize) -> Vec<Pooled> {
        let mut inner = self.inner.lock();
        inner.forward_in(forwarding_round);
        let mut turns: FairQueue<Box<dyn Iterator<Item = &Entry>>> = FairQueue::default();
        for request in inner.requests.values().filter(|request| !request.forwarded) {
            turns.push(request.entry.actor(), Box::new(std::iter::once(&request.entry)));
        }
        for (sender, queue) in inner
            .queues
            .iter()
            .filter(|(_, queue)| queue.to_forward().next().is_some())
        {
            turns.push(&sender.actor, Box::new(queue.to_forward()));
        }
        // Actors take turns to go first. Otherwise one large envelope that the leader refuses could fill
        // every message.
        turns.begin_after(&inner.began_forwarding);
        let mut room = Capacity::new(Load {
            transactions: MAX_FORWARDED as u64,
            bytes: max_bytes as u64,
        });
        let mut found = Vec::new();
        while let Some(entries) = turns.current() {
            let Some(entry) = entries.next() else {
                turns.pop();
                continue;
            };
            // Here the limit counts envelopes, not their calls.
            if !room.take(Load {
                transactions: 1,
                ..entry.load
            }) {
                turns.pop();
                continue;
            }
            found.push(entry.pooled.clone());
            turns.serve(entry.cost());
        }
        drop(turns);
        if let Some(first) = found.first() {
            inner.began_forwarding.clone_from(&first.envelope.sender().actor);
        }
        found
    }

    /// Marks an envelope as accepted by the leader in the forwarding round `forwarding_round`.
    pub fn forwarded(&self, source: &EnvelopeSource, forwarding_round: u64) {
        let mut inner = self.inner.lock();
        inner.forward_in(forwarding_round);
        match source {
            EnvelopeSource::Batch(sender, incarnation, sequence) => {
                if let Some(queue) = inner.queues.get_mut(sender) {
                    queue.forwarded((*incarnation, *sequence));
                }
            }
            EnvelopeSource::Request(id) => {
                if let Some(request) = inner.requests.get_mut(id) {
                    request.forwarded = true;
                }
            }
        }
    }

    /// Removes a refused envelope. For a batch, also removes the sender's later batches, which cannot be
    /// executed without it. Returns everything that was removed.
    ///
    /// If the pool has a different envelope with the same number or id, nothing is removed. A leader may
    /// order a forgery, and the forgery's refusal must not evict the genuine envelope.
    pub fn drop_envelope(&self, refused: &Envelope) -> Vec<EnvelopeSource> {
        let source = &refused.source();
        let mut inner = self.inner.lock();
        let held = match source {
            EnvelopeSource::Batch(sender, incarnation, sequence) => inner
                .queues
                .get(sender)
                .and_then(|queue| queue.get((*incarnation, *sequence))),
            EnvelopeSource::Request(id) => inner.requests.get(id).map(|request| &request.entry),
        };
        if held.is_none_or(|entry| entry.pooled.envelope.digest() != refused.digest()) {
            return Vec::new();
        }
        let dropped = match source {
            EnvelopeSource::Batch(sender, incarnation, sequence) => {
                let queue = inner.queues.get_mut(sender);
                let gone = queue.map(|queue| queue.drop_from((*incarnation, *sequence)));
                let gone = gone.unwrap_or_default();
                inner.account(&gone);
                inner.forget_if_empty(sender);
                gone.entries
            }
            EnvelopeSource::Request(id) => inner.remove_request(id).into_iter().collect(),
        };
        dropped
            .iter()
            .map(|entry| entry.pooled.envelope.source())
            .collect()
    }

    /// Updates the pool after `block` was executed. `heads` has each sender's last batch in that block.
    /// Removes the block's envelopes, and the waiting batches that do not continue from their sender's new
    /// head.
    pub fn executed(
        &self,
        block: &Block,
        heads: impl IntoIterator<Item = (Member, SenderHead)>,
    ) -> RemovedBatches {
        let mut gone_from_queues = Vec::new();
        let mut inner = self.inner.lock();
        for outcome in block.outcomes().filter(|outcome| !outcome.refused) {
            if let Envelope::Request(request) = outcome.envelope {
                inner.remove_request(&request.header.transaction_id());
            }
        }
        for (member, head) in heads {
            let Some(queue) = inner.queues.get_mut(&member) else {
                continue;
            };
            for gone in [queue.advance(head), queue.drop_orphans()] {
                inner.account(&gone);
                gone_from_queues.extend(gone.entries);
            }
            inner.forget_if_empty(&member);
        }
        drop(inner);
        RemovedBatches {
            batches: gone_from_queues
                .iter()
                .map(|entry| entry.pooled.envelope.source())
                .collect(),
            rivals: rivals_in(block, gone_from_queues),
        }
    }

    /// Returns the pooled envelope that packs to exactly `packed`, if any, so that it need not be unpacked
    /// and hashed again.
    pub fn known(&self, packed: &PackedEnvelope) -> Option<(Arc<Envelope>, Arc<Inspection>)> {
        let inner = self.inner.lock();
        let entry = match packed.source() {
            EnvelopeSource::Batch(sender, incarnation, sequence) => {
                inner.queues.get(&sender)?.get((incarnation, sequence))?
            }
            EnvelopeSource::Request(id) => &inner.requests.get(&id)?.entry,
        };
        let Pooled {
            envelope, inspection, ..
        } = &entry.pooled;
        packed
            .is_of(envelope, &inspection.groups)
            .then(|| (envelope.clone(), inspection.clone()))
    }

    /// Returns the pooled batch with the same sender and number as `batch`.
    pub fn rival(&self, batch: &SignedBatch) -> Option<Pooled> {
        let header = &batch.header;
        let inner = self.inner.lock();
        let queue = inner.queues.get(&header.sender)?;
        Some(queue.get((header.incarnation, header.sequence))?.pooled.clone())
    }

    /// Returns `sender`'s last batch in the pool.
    pub fn last_of(&self, sender: &Member) -> Option<Pooled> {
        let inner = self.inner.lock();
        Some(inner.queues.get(sender)?.last()?.pooled.clone())
    }

    /// Returns the pooled envelopes that satisfy `wanted`.
    pub fn waiting(&self, wanted: impl Fn(&Pooled) -> bool) -> Vec<Pooled> {
        let inner = self.inner.lock();
        let requests = inner.requests.values().map(|request| &request.entry);
        let entries = inner.queues.values().flat_map(Queue::entries).chain(requests);
        entries
            .map(|entry| &entry.pooled)
            .filter(|pooled| wanted(pooled))
            .cloned()
            .collect()
    }

    /// Returns the number of envelopes in the pool, and their bytes.
    pub fn load(&self) -> (u64, u64) {
        let inner = self.inner.lock();
        let batches: usize = inner.queues.values().map(Queue::len).sum();
        ((batches + inner.requests.len()) as u64, inner.held as u64)
    }
}

/// Returns the entries that conflict with `block`: it has executed a different envelope with the same number.
fn rivals_in(block: &Block, entries: Vec<Entry>) -> Vec<Pooled> {
    if entries.is_empty() {
        return Vec::new();
    }
    let executed = block.outcomes().filter(|outcome| !outcome.refused);
    let executed: HashMap<EnvelopeSource, Digest> = executed
        .map(|outcome| (outcome.envelope.source(), outcome.envelope.signed_digest()))
        .collect();
    let rivals = entries.into_iter().filter(|entry| {
        let placed = executed.get(&entry.pooled.envelope.source());
        placed.is_some_and(|placed| *placed != entry.digest)
    });
    rivals.map(|entry| entry.pooled).collect()
}

fn busy() -> Refusal {
    Refusal {
        retry_after_ms: 50,
        ..refusal(
            Reason::Busy,
            "this peer's queue is full: send the same bytes again later",
        )
    }
}

/// Returns the new head (last executed batch) of each sender that has an accepted batch in `block`.
pub fn heads_after(block: &Block) -> Vec<(Member, SenderHead)> {
    let mut heads = BTreeMap::new();
    for outcome in block.outcomes().filter(|outcome| !outcome.refused) {
        if let Envelope::Batch(batch) = outcome.envelope {
            heads.insert(batch.header.sender.clone(), SenderHead::after(&batch.header));
        }
    }
    heads.into_iter().collect()
}
