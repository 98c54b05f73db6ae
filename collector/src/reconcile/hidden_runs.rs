//! Notices runs that a gap may have hidden, before a later event covers their traces.
//!
//! An engine remembers only a container's last run. If the container starts or ends between a gap and the
//! next comparison, that comparison finds nothing missing. So the collector records a gap for that container
//! before the event.

use super::Known;
use super::containers::RUNS_NOT_READ;
use super::known::RUN;
use crate::events::gap;
use e2l_ledger::event::Event;
use std::ops::Range;

/// The gap to record before an observed `start` or `die`, if one is needed. `ended_runs` is
/// [`Inspected::ended_runs`](super::Inspected::ended_runs).
pub fn gap_before(known: &Known, event: &Event, ended_runs: Option<Range<i64>>) -> Option<Event> {
    // containerd names each run in its events.
    if event.attributes.contains_key(RUN) {
        return None;
    }
    let (id, anytime) = (&event.actor_id, i64::MIN..i64::MAX);
    let unread = known.unread(id)?;
    let was_running = known.container(id).is_some_and(|entry| entry.phase.is_alive());
    let started = event.facts.as_ref().and_then(|facts| facts.started_nano);
    let possible = match (event.action.as_str(), was_running, started) {
        ("start", false, _) => ended_runs.unwrap_or(anytime),
        // This can be the end of a later run than the recorded one.
        ("die", true, None) => anytime,
        _ => return None,
    };
    let from = unread.start.max(possible.start);
    let to = unread
        .end
        .min(possible.end)
        .min(started.unwrap_or(event.time_nano));
    (from < to).then(|| gap::unproven(id, RUNS_NOT_READ, (from, to)))
}
