//! Tracks which collector component recorded each event. A batch names one component, and holds only that
//! component's events.

use super::Spool;
use super::record::Record;
use crate::recent::Fingerprint;
use e2l_ledger::Digest;
use e2l_ledger::event::Event;

impl Spool {
    /// Returns the digest of the collector component that records new events; `None` for the built-in rules.
    pub fn component(&self) -> Option<Digest> {
        self.head.recorded_by.back().and_then(|(_, component)| *component)
    }

    /// Events that are taken from now on are recorded by this component. Durable after the next commit.
    pub fn record_by(&mut self, component: Option<Digest>) {
        if component == self.component() {
            return;
        }
        self.put(&Record::Component(component));
        self.note_component(component);
        self.dirty = true;
    }

    /// Updates a container's recorded state from an event that is not sent to the ledger. `event` must be
    /// stripped of its labels. Durable after the next commit.
    pub fn pass_over(&mut self, event: &Event, fingerprint: Option<Fingerprint>) {
        self.put(&Record::Unrecorded {
            bytes: event.encode(),
            fingerprint,
        });
        if let Some(fingerprint) = fingerprint {
            self.recent.insert(fingerprint);
        }
        self.known.note(event);
        self.dirty = true;
    }

    pub(super) fn note_component(&mut self, component: Option<Digest>) {
        let first = self.head.next_event;
        // Replace an entry that covers no event.
        if self.head.recorded_by.back().is_some_and(|(at, _)| *at == first) {
            self.head.recorded_by.pop_back();
        }
        if self.head.recorded_by.back().map(|(_, component)| *component) != Some(component) {
            self.head.recorded_by.push_back((first, component));
        }
        // All earlier events may already be in batches.
        self.forget_recorded_by();
    }

    /// Returns the component that recorded the events of the next batch.
    pub(super) fn next_component(&self) -> Option<Digest> {
        self.head
            .recorded_by
            .front()
            .and_then(|(_, component)| *component)
    }

    /// Returns how many waiting events in a row were recorded by the same component as the first one.
    pub(super) fn recorded_alike(&self) -> usize {
        let end = self
            .head
            .recorded_by
            .get(1)
            .map_or(self.head.next_event, |(first, _)| *first);
        usize::try_from(end - self.head.next_unbatched).unwrap_or(usize::MAX)
    }

    /// Drops the entries whose events are all in batches.
    pub(super) fn forget_recorded_by(&mut self) {
        let next = self.head.next_unbatched;
        while self
            .head
            .recorded_by
            .get(1)
            .is_some_and(|(first, _)| *first <= next)
        {
            self.head.recorded_by.pop_front();
        }
    }
}
