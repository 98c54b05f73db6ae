//! Compares the spool's batches with the collector's *head*, its last batch on the ledger. The result is the
//! input of [`decide`](super::decide).
//!
//! When the spool begins a new incarnation, it *gives up* its unfinal batches and copies their events. It
//! remembers those batches, because a leader can hold one back and order it later in a backdated block. The
//! copies of that batch's events must then not be sent.

use super::Spool;
use super::decision::{Head, Situation, Waiting};
use super::kept::BatchId;
use super::record::{GivenUp, Record};
use e2l_ledger::SenderHead;
use std::cmp::Ordering;

/// What the peers have reported about this collector's batches.
#[derive(Debug, Clone, Default)]
pub struct LedgerView {
    /// The collector's proven last batch on the ledger.
    pub head: SenderHead,
    /// The collector's newest batch that waits at a peer.
    pub waiting: Option<SenderHead>,
    /// The epoch of the block that proves `head`.
    pub epoch: u64,
    /// Whether a majority of the peers has answered.
    pub is_majority: bool,
    /// Whether the deadline for `waiting` to be ordered has passed.
    pub is_overdue: bool,
}

impl LedgerView {
    /// Returns the facts for a collector that has no spool.
    pub fn without_spool(&self) -> Situation {
        Situation::NoSpool {
            head_incarnation: self.head.incarnation,
            waiting: self.waiting_unless(|_| false),
        }
    }

    fn waiting_unless(&self, is_known: impl Fn(&SenderHead) -> bool) -> Option<Waiting> {
        let unknown = self.waiting.as_ref().filter(|batch| !is_known(batch))?;
        Some(Waiting {
            incarnation: unknown.incarnation,
            is_overdue: self.is_overdue,
        })
    }
}

impl Spool {
    /// Returns the facts of a comparison between this spool and the ledger.
    pub fn situation(&self, ledger: &LedgerView) -> Situation {
        let head = self.classify(&ledger.head);
        if ledger.epoch > self.head.epoch {
            let holds_refused = self.holds_refused();
            return Situation::NewEpoch { head, holds_refused };
        }
        Situation::SameEpoch {
            head,
            is_majority: ledger.is_majority,
            waiting: ledger.waiting_unless(|batch| self.has_signed(batch)),
        }
    }

    fn classify(&self, head: &SenderHead) -> Head {
        if (head.incarnation, head.sequence) < self.last_final() {
            Head::Behind
        } else if !self.has_signed(head) {
            Head::Foreign
        } else if self.can_follow(head) {
            Head::Own
        } else if self.has_given_up(head) {
            Head::GivenUp
        } else {
            Head::Unfollowed
        }
    }

    /// Returns the epoch in which the final batches are proven.
    pub fn epoch(&self) -> u64 {
        self.head.epoch
    }

    /// Moves the spool to this epoch, whose ledger must have all of the spool's final batches. Durable after
    /// the next commit.
    pub fn enter_epoch(&mut self, epoch: u64) {
        self.put(&Record::Epoch(epoch));
        self.head.epoch = epoch;
        self.kept.sealed = (0, 0);
        self.dirty = true;
    }

    /// Marks the batches up to `head` as sealed. `epoch` is that of the sealed block which proves `head`.
    pub fn seal(&mut self, head: &SenderHead, epoch: u64) {
        if epoch == self.head.epoch && self.has_signed(head) {
            self.kept.sealed = self.kept.sealed.max((head.incarnation, head.sequence));
        }
    }

    fn last_final(&self) -> BatchId {
        match self.head.final_batch {
            0 => self.head.follows,
            batch => (self.head.incarnation, batch),
        }
    }

    /// Returns whether this spool has signed the batch `head`. A batch that is older than all unfinal ones
    /// cannot be checked, and counts as signed.
    pub fn has_signed(&self, head: &SenderHead) -> bool {
        let last = (self.head.incarnation, self.head.head_sequence);
        match (head.incarnation, head.sequence).cmp(&last) {
            Ordering::Less => self
                .unfinal_digest(head)
                .is_none_or(|digest| digest == head.digest),
            Ordering::Equal => head.digest == self.head.head_digest,
            Ordering::Greater => false,
        }
    }

    /// Returns whether this incarnation's batches can follow `head`, the collector's last batch on the
    /// ledger. They cannot if a batch of an earlier incarnation was ordered after this incarnation began.
    pub fn can_follow(&self, head: &SenderHead) -> bool {
        let is_on_ledger = self.head.final_batch > 0 || head.incarnation >= self.head.incarnation;
        let first = self.batches.front();
        is_on_ledger || first.map_or(self.head.head_digest, |first| first.header.previous) == head.digest
    }

    /// Returns the number of this spool's last batch that is certainly on the ledger, given that the ledger's
    /// last batch is `head`; 0 for none. A `head` that this spool has not signed proves nothing: a stolen key
    /// or a cloned spool may have used the same numbers.
    pub(crate) fn reached_by(&self, head: &SenderHead) -> u64 {
        match head.incarnation == self.head.incarnation && self.has_signed(head) {
            true => head.sequence,
            false => self.head.final_batch,
        }
    }

    fn unfinal_digest(&self, head: &SenderHead) -> Option<e2l_ledger::Digest> {
        let headers = self.batches.iter().map(|batch| &batch.header);
        let place = (head.incarnation, head.sequence);
        let same = headers
            .into_iter()
            .find(|header| (header.incarnation, header.sequence) == place);
        same.map(e2l_ledger::BatchHeader::digest)
    }

    /// Returns whether the collector's last batch on the ledger is one that this spool has given up.
    pub fn has_given_up(&self, head: &SenderHead) -> bool {
        self.find_given_up(head).is_some()
    }

    /// Returns whether the ledger counts more refused events than this spool knows of. The spool cannot tell
    /// which events those are, so a new incarnation sends all events again: a duplicate is better than a
    /// loss.
    pub(crate) fn has_unknown_failures(&self, head: &SenderHead) -> bool {
        head.failed > self.head.failed
    }

    /// If `head` is a given-up batch that was ordered after all, returns how many events at the start of this
    /// spool the ledger has certainly executed. Otherwise returns 0.
    pub(super) fn events_delivered_by(&self, head: &SenderHead) -> u64 {
        let batch = self
            .find_given_up(head)
            .filter(|_| !self.has_unknown_failures(head));
        batch.map_or(0, |batch| batch.events)
    }

    fn find_given_up(&self, head: &SenderHead) -> Option<&GivenUp> {
        self.still_orderable()
            .iter()
            .find(|batch| batch.digest == head.digest)
    }

    /// Lists the given-up batches that a new incarnation after `head` must remember. `kept` has the indexes
    /// of the stored events that are copied into the new incarnation, ascending.
    pub(super) fn given_up_for(&self, head: &SenderHead, kept: &[u64]) -> Vec<GivenUp> {
        let kept = if self.has_unknown_failures(head) {
            &[]
        } else {
            kept
        };
        let (mut all, mut before) = (Vec::new(), 0);
        for part in self.incarnations() {
            let signed = part.batches.iter().map(|batch| GivenUp {
                digest: batch.header.digest(),
                events: batch.first_event + u64::from(batch.header.count) - part.first_stored,
            });
            let batches = part.still_orderable().iter().copied().chain(signed);
            all.extend(batches.map(|batch| GivenUp {
                events: kept.partition_point(|position| *position < before + batch.events) as u64,
                ..batch
            }));
            before += part.unfinal();
        }
        all
    }

    /// Returns the given-up batches that a leader can still order. There are none once a batch of this
    /// incarnation is final.
    fn still_orderable(&self) -> &[GivenUp] {
        match self.head.final_batch {
            0 => &self.given_up,
            _ => &[],
        }
    }
}
