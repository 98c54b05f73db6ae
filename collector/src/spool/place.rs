//! Whether the ledger stands where this spool has left it. A spool that was restored from a copy does not know what was signed
//! after the copy was made: to go on from there would be to use numbers a second time.

use super::Spool;
use e2l_ledger::SenderHead;
use std::cmp::Ordering;

impl Spool {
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

    /// Whether a ledger with this head lacks batches that were proven to be final.
    pub fn is_ahead_of(&self, head: &SenderHead) -> bool {
        self.head.final_batch > 0
            && (head.incarnation, head.sequence) < (self.head.incarnation, self.head.final_batch)
    }

    /// The last of this spool's batches that is surely on a ledger with this head; 0 for none.
    /// A head that this spool has not signed proves nothing: a thief or a clone may have used the same numbers.
    pub(super) fn reached_by(&self, head: &SenderHead) -> u64 {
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
