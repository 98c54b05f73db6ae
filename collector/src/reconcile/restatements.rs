//! Puts into a container's own events what bills need, so that they read neither its older events nor inventories
//! (docs/spec/event.md, "Restatements").

use super::known::Container;
use super::{Inspected, Known, Phase, RunMark, inferred};
use e2l_ledger::Action;
use e2l_ledger::attributes::{ALIVE, PAUSED, RESTART_COUNT, RESTATED, RUN};
use e2l_ledger::event::report::Gap;
use e2l_ledger::event::{Event, EventKind, Facts};
use e2l_usage::DAY;

/// Returns whether a day has passed between two times, also if the clock was set back.
pub fn is_restatement_due(last_nano: i64, now_nano: i64) -> bool {
    now_nano.abs_diff(last_nano) >= DAY.unsigned_abs()
}

/// Returns the restatement of a container whose record agrees with its inspection, if it runs and one is due.
pub(super) fn due(known: &Known, entry: &Container, seen: &Inspected, now_nano: i64) -> Option<Event> {
    if !entry.phase.is_alive() || !is_restatement_due(entry.stated_nano, now_nano) {
        return None;
    }
    let facts = Facts {
        image_digest: seen.image_digest.clone(),
        started_nano: entry.started.filter(|start| start.exact).map(|start| start.nano),
        resources: known.limits().get(&seen.id).cloned(),
        ..Facts::default()
    };
    let mut event = inferred::of_container(seen, (Action::RUNNING, now_nano), facts, now_nano);
    let name = if matches!(seen.mark, RunMark::Attempts(_)) {
        RESTART_COUNT
    } else {
        RUN
    };
    event
        .attributes
        .extend(entry.run.clone().map(|run| (name.to_owned(), run)));
    event
        .attributes
        .extend((entry.phase == Phase::Paused).then(|| (PAUSED.to_owned(), "true".to_owned())));
    Some(event)
}

/// Adds [`RESTATED`] and [`ALIVE`] to the next event that is recorded, if it is one of those that have them.
pub fn annotate(known: &Known, event: &mut Event) {
    let action = Action::of(&event.action);
    let is_of_container = event.kind == EventKind::Container;
    if is_of_container && matches!(action, Action::Start | Action::Running | Action::Relabel) {
        event.attributes.insert(RESTATED.to_owned(), "daily".to_owned());
    }
    let until = match action {
        Action::Start | Action::Destroy if is_of_container => Some(event.time_nano),
        _ => Gap::of(event).and_then(|gap| gap.to),
    };
    if let Some(alive) =
        until.and_then(|until| known.last_alive(&event.actor_id).filter(|alive| *alive < until))
    {
        event
            .attributes
            .entry(ALIVE.to_owned())
            .or_insert(alive.to_string());
    }
}
