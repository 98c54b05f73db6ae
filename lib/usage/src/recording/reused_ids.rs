//! Splits the history of a reused id.
//!
//! containerd lets a new container take the id of a removed one. Both are then in one history, but each has
//! its own labels and image.

use e2l_ledger::event::{Event, EventKind, Subject};
use e2l_ledger::{Action, LogEntry};
use e2l_reader::Unproven;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Returns whether a later container can have the same id, as with containerd.
pub(crate) fn can_be_reused(id: &str) -> bool {
    Subject::of(id).is_some_and(Subject::is_of_containerd)
}

/// Detects where a new container begins in the history of an id that [`can_be_reused`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ReuseDetector {
    is_removed: bool,
}

impl ReuseDetector {
    /// Checks the next event, and returns whether it begins another container. After a `destroy`, that is the
    /// next `create`, or the next `start` if the collector has missed the `create`.
    pub fn begins_another(&mut self, event: &Event) -> bool {
        match (event.kind, Action::of(&event.action)) {
            (EventKind::Container, Action::Create | Action::Start) => std::mem::take(&mut self.is_removed),
            (EventKind::Container, Action::Destroy) => {
                self.is_removed = true;
                false
            }
            _ => false,
        }
    }
}

/// One container's part of a history.
pub(crate) struct Part<'a> {
    pub entries: &'a [LogEntry],
    /// When the id belonged to this container, in nanoseconds since the Unix epoch. The range is empty if the
    /// clock has gone back.
    pub held: RangeInclusive<i64>,
}

/// Splits a history into the containers that had its id. Their times do not overlap, so each inventory
/// applies to only one container. The events at the positions in `duplicates` neither begin nor end a
/// container.
///
/// # Errors
/// An entry is not an event.
pub(crate) fn split<'a>(
    entries: &'a [LogEntry],
    duplicates: &BTreeSet<u64>,
) -> Result<Vec<Part<'a>>, Unproven> {
    let (mut parts, mut reuse) = (Vec::new(), ReuseDetector::default());
    let (mut first, mut since) = (0, i64::MIN);
    for (index, entry) in entries.iter().enumerate() {
        let event = Event::decode(&entry.value)?;
        if !duplicates.contains(&entry.position) && reuse.begins_another(&event) {
            parts.push(Part {
                entries: &entries[first..index],
                held: since..=event.time_nano.saturating_sub(1),
            });
            (first, since) = (index, since.max(event.time_nano));
        }
    }
    parts.push(Part {
        entries: &entries[first..],
        held: since..=i64::MAX,
    });
    Ok(parts)
}
