//! Restores the order of events that were refused and sent again.
//!
//! If the ledger has not executed an event, the collector sends it again, and later events can overtake it
//! meanwhile. The resent event names the ledger position of its first attempt, and readers sort it there.
//! That position only orders one collector's events, so a false position harms nobody else.

use crate::interval::LedgerPlace;
use e2l_ledger::LogEntry;
use e2l_ledger::attributes::REFUSED_AT;
use e2l_ledger::event::EventRef;
use std::collections::BTreeMap;

/// Returns an entry's height and index on the ledger.
pub(crate) fn place(entry: &LogEntry) -> LedgerPlace {
    (entry.provenance.height, entry.provenance.index)
}

/// Returns the ledger position at which an event was first submitted, even if it was refused there. The
/// result is never after the entry's own [`place`].
pub(crate) fn first_place(entry: &LogEntry) -> LedgerPlace {
    refused_at(&entry.value).map_or(place(entry), |first| first.min(place(entry)))
}

fn refused_at(encoded: &[u8]) -> Option<LedgerPlace> {
    let event = EventRef::of(encoded)?.ok()?;
    let (_, value) = event.attributes().find(|(name, _)| *name == REFUSED_AT)?;
    let (height, index) = value.split_once(':')?;
    Some((height.parse().ok()?, index.parse().ok()?))
}

/// Sorts a history by [`first_place`], and renumbers its log positions. If unread positions preceded an
/// entry, as many still precede it after sorting.
pub(crate) fn restore_order(entries: &mut [LogEntry]) {
    let mut next = 0;
    for entry in &mut *entries {
        let unread = entry.position.saturating_sub(next);
        next = entry.position + 1;
        entry.position = unread;
    }
    entries.sort_by_cached_key(first_place);
    next = 0;
    for entry in entries {
        entry.position += next;
        next = entry.position + 1;
    }
}

/// The resent entries of a history that later entries have overtaken. For a history that is too long to sort
/// in memory, a first pass finds these entries, and a second pass merges them in at the right place.
#[derive(Default)]
pub(crate) struct Overtaken {
    /// The overtaken entries, keyed by [`first_place`] and log position.
    entries: BTreeMap<(LedgerPlace, u64), LogEntry>,
    /// The highest [`first_place`] seen so far.
    latest: LedgerPlace,
}

impl Overtaken {
    /// Checks the next entry of the first pass. If the entry was overtaken, keeps a copy and returns true.
    pub fn note(&mut self, entry: &LogEntry) -> bool {
        let first = first_place(entry);
        self.latest = self.latest.max(first);
        if first < self.latest {
            self.entries.insert((first, entry.position), entry.clone());
        }
        first < self.latest
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the consumer for the second pass, which passes all entries to `each` in the order of
    /// [`first_place`].
    pub fn merge<E>(
        &self,
        mut each: impl FnMut(&LogEntry) -> Result<(), E>,
    ) -> impl FnMut(LogEntry) -> Result<(), E> {
        let mut waiting = self.entries.iter().peekable();
        move |entry| {
            let key = (first_place(&entry), entry.position);
            if self.entries.contains_key(&key) {
                return Ok(());
            }
            while let Some((_, earlier)) = waiting.next_if(|(other, _)| **other < key) {
                each(earlier)?;
            }
            each(&entry)
        }
    }
}
