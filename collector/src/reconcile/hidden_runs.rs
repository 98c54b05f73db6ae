//! Detects that runs may have been missed during a gap, before a later event erases the evidence.
//!
//! A container engine remembers only a container's last run, and nothing of a removed container. Suppose that
//! a container starts, ends or is removed before the first comparison after a gap. That comparison then finds
//! no missed run. So the collector records a gap for the container before it records such an event.

use super::Known;
use super::containers::RUNS_NOT_READ;
use super::known::RUN;
use crate::events::gap;
use e2l_ledger::Action;
use e2l_ledger::event::Event;
use std::ops::Range;

/// Inserts the [gap](gap_before) before each `destroy` among inferred events, where one is needed.
pub fn with_gaps_before_removals(known: &Known, inferred: Vec<Event>) -> Vec<Event> {
    let with_gap = |event: Event| {
        let gap = (Action::of(&event.action) == Action::Destroy).then(|| gap_before(known, &event, None));
        gap.flatten().into_iter().chain([event])
    };
    inferred.into_iter().flat_map(with_gap).collect()
}

/// The gap to record before a `start`, `die` or `destroy`, if one is needed. `ended_runs` is
/// [`Inspected::ended_runs`](super::Inspected::ended_runs).
pub fn gap_before(known: &Known, event: &Event, ended_runs: Option<Range<i64>>) -> Option<Event> {
    // containerd's events carry a run id, which tells the runs apart.
    if event.attributes.contains_key(RUN) {
        return None;
    }
    let (id, anytime) = (&event.actor_id, i64::MIN..i64::MAX);
    let unread = known.unread(id)?;
    let was_running = known.container(id).is_some_and(|entry| entry.phase.is_alive());
    let started = event.facts.as_ref().and_then(|facts| facts.started_nano);
    let possible = match (Action::of(&event.action), was_running, started) {
        (Action::Start, false, _) => ended_runs.unwrap_or(anytime),
        // Without a start time, this `die` may end a later run than the recorded one.
        (Action::Die, true, None) => anytime,
        // The removal of a running container needs no gap here, because that run's end is unknown anyway.
        (Action::Destroy, false, _) => anytime,
        _ => return None,
    };
    let from = unread.start.max(possible.start);
    let to = unread
        .end
        .min(possible.end)
        .min(started.unwrap_or(event.time_nano));
    (from < to).then(|| gap::unproven(id, RUNS_NOT_READ, (from, to)))
}
