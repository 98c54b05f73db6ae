//! Spools refused events again, before their batch is marked as final. A refused event is on the ledger, but
//! was not executed.

use super::Spool;
use super::error::SpoolError;
use super::record::Record;
use super::stored::StoredEvent;
use e2l_ledger::event::Event;

/// An event that the ledger has, and did not execute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedEvent {
    /// The event as it was stored. Its sequence number in the batch may be higher.
    pub event: Event,
    /// The time from which its latency is measured, in nanoseconds since the Unix epoch.
    pub since_nano: i64,
}

impl Spool {
    /// Returns the event at `index` (from 0) of a signed, unfinal batch, or `None` if there is none.
    ///
    /// # Errors
    /// It cannot be read from disk.
    pub fn signed_event(&self, batch: u64, index: u32) -> Result<Option<RefusedEvent>, SpoolError> {
        let stored = self.position_of(batch, index).and_then(|at| self.events.get(at));
        let returned = |stored| {
            Ok(RefusedEvent {
                event: self.event_of(stored)?,
                since_nano: stored.since_nano,
            })
        };
        stored.map(returned).transpose()
    }

    /// Marks an event that the ledger did not execute. The caller spools a copy or a gap for it. So if a
    /// resume drops the event's batch, [`reopen`](Self::reopen) skips the marked original.
    pub fn mark_refused(&mut self, batch: u64, index: u32) {
        self.put(&Record::Refused { batch, index });
        self.note_refused(batch, index);
    }

    pub(super) fn note_refused(&mut self, batch: u64, index: u32) {
        let position = self.position_of(batch, index);
        if let Some(stored) = position.and_then(|at| self.events.get_mut(at)) {
            stored.is_refused = true;
        }
    }

    fn position_of(&self, batch: u64, index: u32) -> Option<usize> {
        let found = self
            .stored_batch(batch)
            .filter(|found| index < found.header.count)?;
        usize::try_from((found.first_event + u64::from(index)).checked_sub(self.first_stored)?).ok()
    }

    /// Number of the first event that is not final.
    pub fn first_unfinal(&self) -> u64 {
        self.first_stored
    }

    /// Puts an event that the ledger did not execute behind all others, with a new sequence number. Durable
    /// after the next commit.
    pub fn take_again(&mut self, event: &mut Event, since_nano: i64) {
        // The segment with the original must not be retired before this copy is committed.
        self.settled = Some(self.settled());
        event.sequence = self.head.next_event;
        let place = self.next_place();
        let bytes = self.put_event(Record::Again {
            sequence: event.sequence,
            bytes: event.encode(),
        });
        self.dirty = true;
        self.note_event(place, bytes, None, since_nano);
    }

    /// Like [`take_again`](Self::take_again), but puts the event in front of the unbatched events. If several
    /// events are requeued before the next batch is signed, they keep their order.
    pub fn requeue(&mut self, event: &mut Event, since_nano: i64) {
        self.settled = Some(self.settled());
        event.sequence = self
            .last_requeued
            .map_or(self.head.next_unbatched, |last| last + 1);
        let place = self.next_place();
        let bytes = self.put_event(Record::Requeued {
            sequence: event.sequence,
            bytes: event.encode(),
        });
        self.dirty = true;
        self.note_requeued(event.sequence, place, bytes, since_nano);
    }

    pub(super) fn note_requeued(
        &mut self,
        sequence: u64,
        (segment, offset): (u64, u64),
        bytes: Vec<u8>,
        since_nano: i64,
    ) {
        self.free_sequence(sequence);
        self.last_requeued = Some(sequence);
        let Some(index) = sequence.checked_sub(self.first_stored) else {
            // This happens during recovery. The event precedes the events of deleted segments, which are
            // final, so it is final too.
            self.first_stored += 1;
            return;
        };
        if let Some(newest) = self.segments.back_mut() {
            newest.last_event = newest.last_event.max(sequence);
        }
        // Cache the event even if the cache is full, because it may be signed before it is on disk.
        self.cached_bytes += bytes.len();
        let stored = StoredEvent {
            sequence,
            segment,
            offset,
            length: u32::try_from(bytes.len()).unwrap_or(u32::MAX),
            bytes: Some(bytes.into()),
            since_nano,
            is_refused: false,
        };
        self.events.insert(index as usize, stored);
    }

    /// Frees a sequence number for a requeued event, by increasing it and all later numbers by one.
    fn free_sequence(&mut self, sequence: u64) {
        let ends = self.segments.iter_mut().map(|segment| &mut segment.last_event);
        // The first entry of `recorded_by` does not move, so that it also covers an event that is inserted at
        // the front.
        let starts = self.head.recorded_by.iter_mut().skip(1).map(|(first, _)| first);
        for number in ends.chain(starts).filter(|number| **number >= sequence) {
            *number += 1;
        }
        self.head.next_event += 1;
    }
}
