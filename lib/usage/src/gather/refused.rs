//! Puts refused events back in their order.
//!
//! A collector sends an event again if the ledger has not executed it. Later events can overtake it meanwhile. It then names the place
//! of its first attempt, and readers count it there. That place only orders one collector's events, so a false one harms nobody else.

use crate::runs::LedgerPlace;
use e2l_ledger::LogEntry;
use e2l_ledger::attributes::REFUSED_AT;
use e2l_ledger::event::Glance;
use std::collections::BTreeMap;

/// Where an entry is on the ledger.
pub(super) fn place(entry: &LogEntry) -> LedgerPlace {
    (entry.provenance.height, entry.provenance.index)
}

/// Where an entry's event was first ordered. That is never after its own [`place`].
pub(super) fn first_place(entry: &LogEntry) -> LedgerPlace {
    refused_at(&entry.value).map_or(place(entry), |first| first.min(place(entry)))
}

fn refused_at(encoded: &[u8]) -> Option<LedgerPlace> {
    let event = Glance::of(encoded)?.ok()?;
    let (_, value) = event.attributes().find(|(name, _)| *name == REFUSED_AT)?;
    let (height, index) = value.split_once(':')?;
    Some((height.parse().ok()?, index.parse().ok()?))
}

/// Sorts a history by [`first_place`], and renumbers its positions. Unread positions stay before the entry that followed them.
pub(super) fn restore_order(entries: &mut [LogEntry]) {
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

/// The overtaken entries of a history that is too long to sort in memory. One reading finds them, and the next one merges them in.
#[derive(Default)]
pub(super) struct Overtaken {
    /// By their first place and their position.
    entries: BTreeMap<(LedgerPlace, u64), LogEntry>,
    /// The latest first place so far.
    latest: LedgerPlace,
}

impl Overtaken {
    /// Takes the next entry of the first reading. It keeps a copy if the entry was overtaken, and says whether it was.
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

    /// Takes the entries of the second reading, and passes them to `each` in the order of their first places.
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
