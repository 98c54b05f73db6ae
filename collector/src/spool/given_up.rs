//! Batches that were signed and then given up. A leader can keep such a batch, and order it later in a block that it dates back.
//!
//! Their events were recorded anew at the start of this incarnation. The spool remembers which ones, so that none reaches the ledger twice.

use super::Spool;
use super::record::GivenUp;
use e2l_ledger::SenderHead;

impl Spool {
    /// Whether the collector's last batch on the ledger is one that this spool has given up.
    pub fn has_given_up(&self, head: &SenderHead) -> bool {
        self.find_given_up(head).is_some()
    }

    /// Whether calls have failed up to `head` that this spool has not heard of. It cannot tell which calls, so a renewal sends all events
    /// again: a duplicate is better than a loss.
    pub(crate) fn has_unknown_failures(&self, head: &SenderHead) -> bool {
        head.failed > self.head.failed
    }

    /// Returns how many of the first stored events the ledger has surely executed, in given-up batches up to
    /// `head`.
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

    /// Lists the given-up batches that the incarnation after `head` must remember. `kept` has the indexes of
    /// the stored events that this incarnation takes over, ascending.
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
