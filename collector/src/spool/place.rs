//! Whether the ledger stands where this spool has left it. A spool that was restored from a copy does not know what was signed
//! after the copy was made: to go on from there would be to use numbers a second time.

use super::Spool;
use super::kept::BatchId;
use super::record::Record;
use e2l_ledger::SenderHead;
use std::cmp::Ordering;

/// How a spool relates to the collector's last batch on the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The spool goes on as it is.
    Agrees,
    /// A resume has dropped final batches. The spool must be [rewound](Spool::rewind).
    Lost,
    /// The spool cannot follow that batch. It must be [reopened](Spool::reopen).
    Diverges,
}

impl Spool {
    /// Compares the spool with a head that is proven in `epoch`. `is_newest` says that most peers were asked.
    pub fn compare(&self, head: &SenderHead, epoch: u64, is_newest: bool) -> Verdict {
        // Within an epoch, such a head comes from a stale peer or a fork.
        let is_behind = (head.incarnation, head.sequence) < self.last_final();
        // Refused events remain if a crash came between a rewind and its reopening.
        if epoch > self.head.epoch && (is_behind || (self.has_signed(head) && self.holds_refused())) {
            Verdict::Lost
        } else if is_behind || (self.has_signed(head) && (!is_newest || self.can_follow(head))) {
            Verdict::Agrees
        } else {
            Verdict::Diverges
        }
    }

    /// The epoch in which the final batches are proven.
    pub fn epoch(&self) -> u64 {
        self.head.epoch
    }

    /// Notes that the ledger of this epoch has all final batches. Durable after the next commit.
    pub fn enter_epoch(&mut self, epoch: u64) {
        self.put(&Record::Epoch(epoch));
        self.head.epoch = epoch;
        self.kept.sealed = (0, 0);
        self.dirty = true;
    }

    /// Notes that a sealed block of `epoch` proves this head.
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

    /// Whether the collector's last batch on the ledger was signed by this spool, or before it.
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

    /// Whether this incarnation can follow `head`, which surely is the collector's last batch on the ledger: what was signed before
    /// may have come there after the spool was begun.
    pub fn can_follow(&self, head: &SenderHead) -> bool {
        let is_on_ledger = self.head.final_batch > 0 || head.incarnation >= self.head.incarnation;
        let first = self.batches.front();
        is_on_ledger || first.map_or(self.head.head_digest, |first| first.header.previous) == head.digest
    }

    /// The last of this spool's batches that is surely on a ledger with this head; 0 for none.
    /// A head that this spool has not signed proves nothing: a thief or a clone may have used the same numbers.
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
}
