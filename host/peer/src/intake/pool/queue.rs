//! One sender's waiting batches.

use super::entry::{Entry, Load};
use e2l_ledger::{Envelope, SenderHead};
use std::collections::VecDeque;

/// A batch's number among its sender's batches: incarnation and sequence number.
pub type BatchNumber = (u64, u64);

/// One sender's waiting batches, which continue without gaps from `head`, its last executed batch. Batches
/// are proposed and forwarded in order, so `proposed` and `forwarded` count batches from the front.
#[derive(Default)]
pub struct Queue {
    head: SenderHead,
    waiting: VecDeque<Entry>,
    held: usize,
    proposed: usize,
    forwarded: usize,
    /// If the sender is in the pool's fair queue of senders with batches to propose, the number of its entry
    /// there.
    pub ticket: Option<u64>,
}

/// The entries that were removed from a queue.
#[derive(Default)]
pub struct Removed {
    /// The entries, in order.
    pub entries: Vec<Entry>,
    /// The total size of the entries that had not been proposed.
    pub unproposed: Load,
}

impl Removed {
    /// Returns the bytes that the removal frees.
    pub fn held(&self) -> usize {
        self.entries.iter().map(Entry::held).sum()
    }
}

impl Queue {
    /// Creates an empty queue for a sender whose last executed batch is `head`.
    pub fn new(head: SenderHead) -> Self {
        Self {
            head,
            ..Self::default()
        }
    }

    /// Returns the sender's head: its last executed batch.
    pub fn head(&self) -> &SenderHead {
        &self.head
    }

    /// Returns the head that the sender will have once all waiting batches are executed.
    pub fn expected(&self) -> SenderHead {
        match self.last().map(|entry| &*entry.pooled.envelope) {
            Some(Envelope::Batch(batch)) => SenderHead::after(&batch.header),
            _ => self.head.clone(),
        }
    }

    /// Returns the last waiting batch.
    pub fn last(&self) -> Option<&Entry> {
        self.waiting.back()
    }

    /// Returns the number of waiting batches.
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Returns the bytes that the waiting batches count against the pool's limit.
    pub fn held(&self) -> usize {
        self.held
    }

    /// Appends the sender's next batch.
    pub fn push(&mut self, entry: Entry) {
        self.held += entry.held();
        self.waiting.push_back(entry);
    }

    /// Returns the batch with this number.
    pub fn get(&self, number: BatchNumber) -> Option<&Entry> {
        self.waiting
            .get(self.position(number))
            .filter(|entry| number_of(entry) == number)
    }

    /// Returns the index of the first batch with this number or a higher one.
    fn position(&self, number: BatchNumber) -> usize {
        self.waiting.partition_point(|entry| number_of(entry) < number)
    }

    /// Returns the first batch that is not proposed yet.
    pub fn next_to_propose(&self) -> Option<&Entry> {
        self.waiting.get(self.proposed)
    }

    /// Marks the next batch as proposed.
    pub fn proposed_one(&mut self) {
        self.proposed += 1;
    }

    /// Returns the total size of the batches that are not proposed yet.
    pub fn unproposed(&self) -> Load {
        load_of(self.waiting.iter().skip(self.proposed))
    }

    /// Marks all batches as not proposed.
    pub fn unpropose(&mut self) {
        self.proposed = 0;
    }

    /// Returns the batches that are not forwarded yet.
    pub fn to_forward(&self) -> impl Iterator<Item = &Entry> {
        self.waiting.iter().skip(self.forwarded)
    }

    /// Marks the batches up to this number as forwarded.
    pub fn forwarded(&mut self, number: BatchNumber) {
        if self.get(number).is_some() {
            self.forwarded = self.forwarded.max(self.position(number) + 1);
        }
    }

    /// Marks all batches as not forwarded.
    pub fn unforward(&mut self) {
        self.forwarded = 0;
    }

    /// Removes a batch and those that follow it.
    pub fn drop_from(&mut self, number: BatchNumber) -> Removed {
        let at = self.position(number);
        let gone = Removed {
            unproposed: load_of(self.waiting.iter().skip(at.max(self.proposed))),
            entries: self.waiting.split_off(at).into(),
        };
        self.proposed = self.proposed.min(at);
        self.forwarded = self.forwarded.min(at);
        self.held -= gone.held();
        gone
    }

    /// Returns the waiting batches, in sequence order.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.waiting.iter()
    }

    /// Removes all batches if the first one does not follow the sender's last executed batch. A block would
    /// refuse them, and charge their bytes to the leader's quota.
    pub fn drop_orphans(&mut self) -> Removed {
        match self.waiting.front().map(|entry| &*entry.pooled.envelope) {
            Some(Envelope::Batch(first)) if self.head.check_next(&first.header).is_err() => {
                self.drop_from((0, 0))
            }
            _ => Removed::default(),
        }
    }

    /// Sets the sender's head, and removes the batches at or below it.
    pub fn advance(&mut self, head: SenderHead) -> Removed {
        let above = self.position((head.incarnation, head.sequence + 1));
        self.head = head;
        let gone = Removed {
            unproposed: load_of(self.waiting.iter().take(above).skip(self.proposed)),
            entries: self.waiting.drain(..above).collect(),
        };
        self.proposed = self.proposed.saturating_sub(above);
        self.forwarded = self.forwarded.saturating_sub(above);
        self.held -= gone.held();
        gone
    }
}

fn number_of(entry: &Entry) -> BatchNumber {
    match &*entry.pooled.envelope {
        Envelope::Batch(batch) => (batch.header.incarnation, batch.header.sequence),
        // Requests are not in queues.
        Envelope::Request(_) => (0, 0),
    }
}

fn load_of<'a>(entries: impl Iterator<Item = &'a Entry>) -> Load {
    entries.fold(Load::default(), |mut sum, entry| {
        sum += entry.load;
        sum
    })
}
