//! Infers the events that a container engine's stream has missed. This is pure code, without clock, disk or
//! network.
//!
//! [`Known`] is the recorded state of each container. It is computed from the recorded events, so it cannot
//! contradict them. [`plan`] compares that state with an [`Inventory`], a snapshot of the container engine's
//! state, and returns the inferred events and gaps. Once those are recorded, the same comparison finds
//! nothing more.

mod clock_step;
mod clock_steps;
mod containers;
mod hidden_runs;
mod inferred;
mod inventory;
mod known;
mod limits;
mod narrowing;
mod pods;
mod restatements;
mod runs;
mod services;
mod uninspected;

pub use crate::base::clock::Ahead;
pub use clock_step::ClockStep;
pub use clock_steps::{StepFinder, changes_usage};
pub use inventory::{Attempt, Exit, Inspected, InspectedService, Inventory, Phase, PodLimits, RunMark};
pub use known::{Container, Known, Limits};
pub use narrowing::narrow_gap;
pub use pods::Pods;
pub use restatements::{annotate, is_restatement_due};
pub use uninspected::Uninspected;

use e2l_ledger::Action;
use e2l_ledger::attributes::{IMAGE_LABELS, MISSING, is_image_unread};
use e2l_ledger::event::labels::RELABEL_ACTION;
use e2l_ledger::event::{Event, EventKind, Facts, Observation};
use known::is_of_containerd;
use std::ops::Range;

/// The times and settings that a comparison depends on.
#[derive(Debug, Clone, Copy)]
pub struct Context {
    /// When the spool was created, in nanoseconds since the Unix epoch. Earlier events are not inferred.
    pub opened_nano: i64,
    /// When the container engine was inspected, by its own clock, in nanoseconds since the Unix
    /// epoch. Inferred events get this time. With a later time, they would override observed events that are
    /// queued behind the snapshot.
    pub now_nano: i64,
    /// When the snapshot left the source's queue, by the collector's clock. Under load, that can be minutes
    /// after the inspection.
    pub dequeued_nano: i64,
    /// The block height at which the network's list of recorded labels came into force.
    pub labels_from: u64,
}

impl Context {
    /// If the clock was ahead when the spool was created, `opened_nano` may lie in the future, and no run
    /// would be inferred. In that case, replaces it with the start of the container's [gap](Known::unread),
    /// so that runs within the gap are still recorded.
    fn after_gap(self, unread: Option<Range<i64>>) -> Self {
        let gap = unread.filter(|_| self.opened_nano > self.now_nano);
        Self {
            opened_nano: gap.map_or(self.opened_nano, |gap| gap.start),
            ..self
        }
    }
}

/// The result of a comparison.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The inferred events and gaps to record, in order.
    pub events: Vec<Event>,
    /// Containers to inspect again: those that had events during the inspection, and recorded ones that the
    /// container engine did not list.
    pub again: Vec<String>,
}

/// Returns whether a container's labels must be recorded again. That is so if the list of recorded labels has
/// changed, or if its Kubernetes pod or its image has become known.
fn is_relabel_due(seen: &Inspected, entry: &Container, context: &Context) -> bool {
    if seen.labels.contains_key(MISSING) {
        return false;
    }
    // Readers ignore labels that may be inherited from the image. So if the image's labels could not be read,
    // wait with the new list until they can.
    (entry.labels_from != context.labels_from || entry.lacks_description) && !is_image_unread(&seen.labels)
}

/// Compares the recorded state with a snapshot of the container engine's state, and returns what the record
/// lacks.
pub fn plan(known: &Known, inventory: &Inventory, context: &Context) -> Plan {
    let mut plan = Plan::default();
    if known.is_far_beyond(inventory.asked_at) {
        plan.again = inventory.containers.iter().map(|(id, _)| id.clone()).collect();
        return plan;
    }
    for (id, seen) in &inventory.containers {
        if known.changed_since(id, inventory.asked_at) {
            plan.again.push(id.clone());
            continue;
        }
        let (entry, planned) = (known.container(id), plan.events.len());
        if let Some(seen) = seen {
            plan.events
                .extend(limits::changed(known, id, seen, context.now_nano));
        }
        plan.events.extend(match seen {
            Some(seen) if entry.is_none() && may_be_forgotten(known, seen) => Vec::new(),
            Some(seen) => containers::missed(entry, seen, known.unread(id), context),
            None => entry.map_or_else(Vec::new, |entry| {
                containers::gone(id, entry, context.now_nano, context.now_nano)
            }),
        });
        if let Some((seen, entry)) = seen
            .as_ref()
            .zip(entry)
            .filter(|(seen, entry)| is_relabel_due(seen, entry, context))
        {
            let what = (RELABEL_ACTION, context.now_nano);
            let mut event = inferred::of_container(seen, what, Facts::default(), context.now_nano);
            if entry.lacks_description && !matches!(seen.mark, RunMark::Attempts(_)) {
                // This tells readers that the image was read now, even if no label is doubtful.
                event.attributes.entry(IMAGE_LABELS.to_owned()).or_default();
            }
            plan.events.push(event);
        }
        if let Some((seen, entry)) = seen.as_ref().zip(entry).filter(|_| plan.events.len() == planned) {
            plan.events
                .extend(restatements::due(known, entry, seen, context.now_nano));
        }
    }
    plan.events = hidden_runs::with_gaps_before_removals(known, plan.events);
    hidden_runs::mark_overtaken(known, &mut plan.events);
    narrowing::narrow_gaps(known, &mut plan.events, context.dequeued_nano);
    if let Some(listed) = &inventory.listed {
        let absent = known.containers().filter(|id| !listed.contains(*id));
        plan.again.extend(absent.cloned());
    }
    if let Some(seen) = &inventory.services {
        plan.events
            .extend(services::missed(known, inventory.asked_at, seen, context));
    }
    plan
}

/// Returns whether an unknown container may have been recorded completely, and then evicted from `known` for
/// lack of room. That is ruled out if the container runs, or if it has ended since the start of a gap that no
/// comparison has covered.
fn may_be_forgotten(known: &Known, seen: &Inspected) -> bool {
    let ended_unread = known
        .unread(&seen.id)
        .is_some_and(|gap| seen.finished_nano >= Some(gap.start));
    known.has_forgotten() && !seen.phase.is_alive() && !ended_unread
}

/// Removes a start time from an event if it is that of an earlier run. Podman keeps it when it restores a container.
pub fn drop_outdated_start(known: &Known, event: &mut Event) {
    let entry = known.container(&event.actor_id);
    if let Some((entry, facts)) = entry.zip(event.facts.as_mut()) {
        facts.started_nano.take_if(|nano| entry.is_revived(*nano));
    }
}

/// Returns the events to record before an event:
///
/// - before a `die`, the missed `start` of its run
/// - before a `create` that reuses an id, the missed removal of the old container
/// - before a `start`, `die` or `destroy`, a gap for runs that may have been missed
/// - before the report of a [`ClockStep`], each container's `clock`
/// - before an event that may have the clock from before such a step, a gap
///
/// `ended_runs` is [`Inspected::ended_runs`]. `now_nano` is by the collector's clock.
pub fn before(known: &Known, event: &Event, ended_runs: Option<Range<i64>>, now_nano: i64) -> Vec<Event> {
    if let Some(step) = ClockStep::of(event) {
        return step.of_containers(known, now_nano);
    }
    let doubt = known.last_step.and_then(|step| step.doubt(event));
    if event.observation != Observation::Observed || event.kind != EventKind::Container {
        return Vec::from_iter(doubt);
    }
    let id = &event.actor_id;
    let entry = || known.container(id);
    let missed = match Action::of(&event.action) {
        Action::Die => entry().map(|entry| containers::before_death(entry, event, now_nano)),
        Action::Create if is_of_containerd(id) => entry()
            .filter(|entry| entry.last_nano < event.time_nano)
            .map(|entry| containers::gone(id, entry, event.time_nano, now_nano)),
        _ => None,
    };
    let mut missed = hidden_runs::with_gaps_before_removals(known, missed.unwrap_or_default());
    missed.extend(hidden_runs::gap_before(known, event, ended_runs));
    hidden_runs::mark_overtaken(known, &mut missed);
    narrowing::narrow_gaps(known, &mut missed, now_nano);
    missed.extend(doubt);
    missed
}

#[cfg(test)]
mod process_tests;
#[cfg(test)]
mod service_tests;
#[cfg(test)]
mod tests;
