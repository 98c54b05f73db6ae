//! Makes a [`Watch`] from the entries of a collector's own history.

use super::{dating, refused};
use crate::runs::Watch;
use e2l_ledger::LogEntry;
use e2l_ledger::event::{Event, Observation};
use e2l_reader::Unproven;
use std::collections::BTreeSet;

pub(super) struct WatchBuilder<'a> {
    watch: Watch,
    ids: &'a BTreeSet<&'a str>,
    height: u64,
    /// Time of the last `engine` event, nanoseconds since the Unix epoch.
    engine_nano: i64,
}

impl<'a> WatchBuilder<'a> {
    /// Creates a builder that keeps inventory entries only for the containers in `ids`. The events of those
    /// containers are complete up to `height`.
    pub fn new(ids: &'a BTreeSet<&'a str>, height: u64) -> Self {
        Self {
            watch: Watch::default(),
            ids,
            height,
            engine_nano: i64::MIN,
        }
    }

    /// Adds the history's next entry. Returns the time at which it counts, or `None` if it is ignored.
    ///
    /// # Errors
    /// The entry is not an event.
    pub fn note(&mut self, entry: &LogEntry) -> Result<Option<i64>, Unproven> {
        let mut event = Event::decode(&entry.value)?;
        let is_above = entry.provenance.height > self.height;
        // Ignore newer reports: they would extend a run whose end is missing from the older answers.
        if is_above && event.observation != Observation::Gap {
            return Ok(None);
        }
        let block_time_nano = entry.provenance.block_time_nano;
        event.time_nano = event.time_nano.min(dating::latest_nano(block_time_nano));
        if event.action == "engine" {
            // Keep the host reports in ledger order, even if the collector's clock was set back.
            self.engine_nano = self.engine_nano.max(event.time_nano);
            event.time_nano = self.engine_nano;
        }
        // Above `height`, treat a lost spool as a plain gap: it is not known which containers were recorded
        // again.
        if is_above
            || !self
                .watch
                .note_loss(&event, refused::first_place(entry), block_time_nano)
        {
            self.watch
                .note_in_block(&event, block_time_nano, |id| self.ids.contains(id));
        }
        Ok(Some(event.time_nano))
    }

    /// Returns the estimated memory, in bytes. It never shrinks.
    pub fn size(&self) -> u64 {
        self.watch.size()
    }

    pub fn finish(mut self) -> Watch {
        self.watch.correct_fast_clock();
        self.watch
    }
}
