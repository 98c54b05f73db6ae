//! Finds duplicate events in a history. A collector whose spool was restored from a backup records old events
//! again.

use crate::runs::life_events::REPORT_DELAY;
use e2l_ledger::event::{Event, EventKind, Observation};
use e2l_ledger::{Action, LogEntry};
use e2l_reader::Unproven;
use std::collections::{BTreeMap, BTreeSet};

/// The actions whose duplicates could change usage.
const ACTIONS: [Action; 8] = [
    Action::Create,
    Action::Start,
    Action::Die,
    Action::Inspect,
    Action::Destroy,
    Action::Pause,
    Action::Unpause,
    Action::Update,
];

/// Returns the index of a container event's action in [`ACTIONS`].
fn action_of(event: &Event) -> Option<usize> {
    let action = Action::of(&event.action);
    let index = ACTIONS.iter().position(|known| *known == action);
    index.filter(|_| event.kind == EventKind::Container)
}

/// Returns the log positions of the events that repeat earlier ones (docs/spec/runs.md, "Order and
/// duplicates").
///
/// # Errors
/// An entry is not an event.
pub(crate) fn positions(entries: &[LogEntry]) -> Result<BTreeSet<u64>, Unproven> {
    let mut search = DuplicateSearch::default();
    for entry in entries {
        search.note(entry.position, &Event::decode(&entry.value)?);
    }
    if !search.duplicates.is_empty() {
        search.duplicates.extend(search.ends_of_earlier_runs);
    }
    Ok(search.duplicates)
}

#[derive(Default)]
struct DuplicateSearch {
    /// The events seen so far, keyed by action, time, and the time at which they were inferred. The value
    /// says whether the event had facts.
    seen: BTreeMap<(usize, i64, Option<i64>), bool>,
    duplicates: BTreeSet<u64>,
    /// Time of the latest `start` so far, in nanoseconds since the Unix epoch.
    latest_start: i64,
    /// Positions of the `die` events that lack their run's start time, and are dated before the latest start.
    /// Applying them would end the wrong run.
    ends_of_earlier_runs: Vec<u64>,
    /// Position of the last event, if it is a gap.
    gap: Option<u64>,
}

impl DuplicateSearch {
    fn note(&mut self, position: u64, event: &Event) {
        let gap = std::mem::replace(
            &mut self.gap,
            (event.observation == Observation::Gap).then_some(position),
        );
        let Some(action) = action_of(event) else {
            return;
        };
        // If the collector infers the same start again at a later time, that is not a duplicate: it shows
        // that the container still runs.
        let inferred_at = (event.observation == Observation::Inferred).then_some(event.received_nano);
        let (key, has_facts) = ((action, event.time_nano, inferred_at), event.facts.is_some());
        if self
            .seen
            .get(&key)
            .is_some_and(|had_facts| *had_facts || !has_facts)
        {
            self.duplicates.insert(position);
            self.duplicates.extend(gap.filter(|_| inferred_at.is_some()));
            return;
        }
        self.seen.insert(key, has_facts);
        let names_start = event
            .facts
            .as_ref()
            .is_some_and(|facts| facts.started_nano.is_some());
        // A container engine can report the end of a short run before its start, so allow a margin. An
        // inferred end needs no margin, because it would include the start time of such a run.
        let margin = if inferred_at.is_some() { 0 } else { REPORT_DELAY };
        // An early event time could also mean that the clock was set back. But then the receive time would be
        // before the latest start too, so check both.
        let is_replayed = event.time_nano.saturating_add(margin) < self.latest_start
            && self.latest_start < event.received_nano;
        match Action::of(&event.action) {
            Action::Start => self.latest_start = self.latest_start.max(event.time_nano),
            Action::Die if !names_start && is_replayed => {
                self.ends_of_earlier_runs.push(position);
            }
            _ => {}
        }
    }
}

/// Detects in constant memory that a history may have duplicates. The sign is an event that is dated no later
/// than the previous event with the same action.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DuplicateDetector {
    /// The time of the last event of each of the [`ACTIONS`], in nanoseconds since the Unix epoch.
    last_nano: [i64; ACTIONS.len()],
    pub may_have_duplicates: bool,
}

impl DuplicateDetector {
    /// Checks the history's next event.
    pub fn note(&mut self, event: &Event) {
        if let Some(last) = action_of(event).and_then(|action| self.last_nano.get_mut(action)) {
            self.may_have_duplicates |= event.time_nano <= std::mem::replace(last, event.time_nano);
        }
    }
}
