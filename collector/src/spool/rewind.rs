//! After a resume has dropped final batches from the ledger, restores them from the spool's `.kept` files, so
//! that they are sent again.

use super::decision::Rewound;
use super::error::SpoolError;
use super::kept::Kept;
use super::record::Record;
use super::stored::StoredBatch;
use super::{Spool, recovery, segment};
use e2l_ledger::SenderHead;

impl Spool {
    /// Makes the batches after `head`, the collector's last batch on the ledger, unfinal again, as far as
    /// their files still exist. The call can be repeated after a crash.
    ///
    /// # Errors
    /// As for [`Spool::commit`].
    pub fn rewind(&mut self, head: &SenderHead) -> Result<Rewound, SpoolError> {
        self.commit()?;
        let (path, incarnation) = (self.directory.path().to_owned(), self.head.incarnation);
        self.kept = Kept::list(&path)?;
        let batch = self
            .read_kept(head, incarnation)?
            .map_or(self.head.final_batch, |all| all.last_before_resend(head));
        // Rename the newest file first, so that the `.seg` files stay consecutive if the collector crashes.
        let files = self.kept.after((head.incarnation, head.sequence), incarnation);
        for (first_group, file) in files.iter().rev() {
            std::fs::rename(file, segment::path_of(&path, *first_group))
                .map_err(SpoolError::io("rename", file))?;
            segment::sync_directory(&path)?;
        }
        self.put(&Record::Final {
            batch,
            failed: head.failed,
        });
        let written = self.write_group();
        // The results of comparisons with the container engine are only in memory, so carry them over the
        // reload.
        let known = self.known.clone();
        self.read_again()?;
        self.known = known;
        written?;
        self.earlier = self.read_earlier(head)?;
        Ok(match self.continues(head) {
            true if self.earlier.is_empty() && !self.holds_refused() => Rewound::Whole,
            true => Rewound::EventsOnly,
            false => Rewound::Incomplete,
        })
    }

    /// Returns whether a waiting batch holds an event that the ledger has refused before. Only a rewind
    /// brings such a batch back.
    pub(super) fn holds_refused(&self) -> bool {
        self.events.iter().any(|event| event.is_refused)
    }

    /// Returns the earlier incarnations that a rewind has loaded, oldest first, and then this one.
    pub(super) fn incarnations(&self) -> impl Iterator<Item = &Self> {
        self.earlier.iter().chain([self])
    }

    /// Returns whether the unfinal batches form an unbroken hash chain from `head` to the last signed batch.
    fn continues(&self, head: &SenderHead) -> bool {
        let mut previous = head.digest;
        for batch in self.incarnations().flat_map(|part| &part.batches) {
            if batch.header.previous != previous {
                return false;
            }
            previous = batch.header.digest();
        }
        previous == self.head.head_digest
    }

    /// Returns the number of the batch before the first one to resend. That is the first batch which the
    /// ledger lacks and whose events are all still stored.
    fn last_before_resend(&self, head: &SenderHead) -> u64 {
        let can_resend =
            |batch: &&StoredBatch| !head.covers(&batch.header) && batch.first_event >= self.first_stored;
        let first = self.batches.iter().find(can_resend);
        first.map_or(self.head.head_sequence, |first| first.header.sequence - 1)
    }

    /// Loads the earlier incarnations, oldest first. Each has only the batches that the ledger has lost, and
    /// their events.
    fn read_earlier(&mut self, head: &SenderHead) -> Result<Vec<Self>, SpoolError> {
        let (mut earlier, mut last) = (Vec::new(), self.head.follows);
        while last > (head.incarnation, head.sequence)
            && let Some(mut part) = self.read_kept(head, last.0)?
        {
            // Ignore later batches: their events were copied into the next incarnation.
            let end = last.1.min(part.head.final_batch);
            part.note_final(part.last_before_resend(head), head.failed);
            part.batches.retain(|batch| batch.header.sequence <= end);
            let events = part.batches.iter().map(|batch| batch.header.count as usize);
            part.events.truncate(events.sum());
            last = part.head.follows;
            earlier.insert(0, part);
        }
        Ok(earlier)
    }

    /// Reads an incarnation's batches and events after `head`, final or not. If a kept segment is damaged, it
    /// is evicted together with all older ones.
    fn read_kept(&mut self, head: &SenderHead, incarnation: u64) -> Result<Option<Self>, SpoolError> {
        loop {
            let mut files = self.kept.after((head.incarnation, head.sequence), incarnation);
            if incarnation == self.head.incarnation {
                let current = self.segments.iter();
                files.extend(current.map(|segment| (segment.first_group, segment.path.clone())));
            }
            let read = recovery::read(&self.directory, &files);
            let Err(SpoolError::Corrupt { path, why, .. }) = &read else {
                return read;
            };
            if !self.kept.evict_through(path)? {
                return read;
            }
            tracing::error!(alarm = true, path = %path.display(), %why, "kept batches are damaged: they are evicted");
        }
    }
}
