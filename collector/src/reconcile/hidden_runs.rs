//! Detects that runs may have been missed during a gap, before a later event erases the evidence.
//!
//! A container engine remembers only a container's last run, and nothing of a removed container. Suppose that
//! a container starts, ends or is removed before the first comparison after a gap. That comparison then finds
//! no missed run. So the collector records a gap for the container before it records such an event.

use super::Known;
use super::containers::{END_NOT_READ, RUNS_NOT_READ};
use crate::events::gap;
use e2l_ledger::Action;
use e2l_ledger::attributes::{ANY_RUN, CREATED, OWN_ACTION, RUN};
use e2l_ledger::event::{Event, Observation};
use std::ops::Range;

/// Inserts the [gap](gap_before) before each `destroy` among inferred events, where one is needed.
pub fn with_gaps_before_removals(known: &Known, inferred: Vec<Event>) -> Vec<Event> {
    let with_gap = |event: Event| {
        let gap = (Action::of(&event.action) == Action::Destroy).then(|| gap_before(known, &event, None));
        gap.flatten().into_iter().chain([event])
    };
    inferred.into_iter().flat_map(with_gap).collect()
}

/// Marks the gaps of the containers that have had events since a gap of the whole collector. Those events may be of a
/// later run than the recorded one.
pub fn mark_overtaken(known: &Known, events: &mut [Event]) {
    for gap in events
        .iter_mut()
        .filter(|event| event.observation == Observation::Gap)
    {
        let last = known.container(&gap.actor_id).map(|entry| entry.last_nano);
        if known
            .unread(&gap.actor_id)
            .is_some_and(|unread| last > Some(unread.start))
        {
            mark_any_run(gap);
        }
    }
}

fn mark_any_run(gap: &mut Event) {
    gap.attributes.insert(ANY_RUN.to_owned(), "true".to_owned());
}

/// The gap to record before a `start`, `die` or `destroy`, if one is needed. `ended_runs` is
/// [`Inspected::ended_runs`](super::Inspected::ended_runs).
pub fn gap_before(known: &Known, event: &Event, ended_runs: Option<Range<i64>>) -> Option<Event> {
    let (id, anytime) = (&event.actor_id, i64::MIN..i64::MAX);
    let unread = known
        .unread(id)
        .or_else(|| unverified_restores(known, event, ended_runs.as_ref()?))?;
    let entry = known.container(id);
    let was_running = entry.is_some_and(|entry| entry.phase.is_alive());
    let started = event.facts.as_ref().and_then(|facts| facts.started_nano);
    let began = started.unwrap_or(event.time_nano);
    // containerd's events carry a run id, which tells the runs apart.
    let run = event.attributes.get(RUN);
    let is_of_later_run = entry.is_none_or(|entry| {
        entry.started.is_none() || run.is_some() && entry.run.as_ref() != run && entry.is_before(event)
    });
    let possible = match (Action::of(&event.action), was_running, started) {
        // The run's start was missed too. After a lost spool, so may be the end of one that the ledger has.
        (Action::Die, ..) if is_of_later_run => {
            let created = event.attributes.get(CREATED).and_then(|nano| nano.parse().ok());
            let from = created
                .filter(|_| entry.is_none())
                .map_or(unread.start, |nano: i64| nano.min(unread.start));
            return (from < began).then(|| gap::unproven(id, RUNS_NOT_READ, (from, began)));
        }
        (Action::Start, true, _) => {
            let mut gap = gap::unproven(id, END_NOT_READ, (unread.start, began));
            mark_any_run(&mut gap);
            return (unread.start < began).then_some(gap);
        }
        _ if run.is_some() => return None,
        // A known container's creation bounds nothing, and may be by a clock that has been set since.
        (Action::Start, false, _) => ended_runs.map_or(anytime, |runs| {
            if entry.is_some() && runs.start != runs.end {
                i64::MIN..runs.end
            } else {
                runs
            }
        }),
        // Without a start time, this `die` may end a later run than the recorded one.
        (Action::Die, true, None) => anytime,
        // The removal of a running container needs no gap here, because that run's end is unknown anyway.
        (Action::Destroy, false, _) => anytime,
        _ => return None,
    };
    let (from, to) = (
        unread.start.max(possible.start),
        unread.end.min(possible.end).min(began),
    );
    (from < to).then(|| gap::unproven(id, RUNS_NOT_READ, (from, to)))
}

/// Podman's `restore` and `checkpoint` count as a start and an end only if the inspection confirms them. If a run has
/// ended since the recorded end, and before the `restore` that is `event`, returns the time in between.
fn unverified_restores(known: &Known, event: &Event, ended_runs: &Range<i64>) -> Option<Range<i64>> {
    let recorded = known.container(&event.actor_id)?.finished?;
    let is_restore = event
        .attributes
        .get(OWN_ACTION)
        .is_some_and(|action| action == "restore");
    (is_restore && !recorded.is(ended_runs.end) && ended_runs.end <= event.time_nano)
        .then_some(recorded.nano..ended_runs.end)
}
