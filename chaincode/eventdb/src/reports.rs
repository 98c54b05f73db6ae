//! Copies what bills need of a collector's reports to logs that name no container and no address
//! (docs/spec/event.md, "Owners").

use crate::event2ledger::ledger::logs;
use crate::{CallContext, owners};
use e2l_event::attributes::REFUSED_AT;
use e2l_event::logs::{heartbeats, reports};
use e2l_event::report::{Gap, GapKind, Heartbeat, Inventory, UnconfirmedRun};
use e2l_event::{Event, EventRef, Observation, Subject};
use std::collections::BTreeMap;

/// The attributes that a copy keeps.
const KEPT: [&str; 7] = ["cpus", "from", "host", "kind", "memory", "to", REFUSED_AT];
/// Most unconfirmed runs of one report that are passed on. Collectors list no more.
const MOST_UNCONFIRMED: usize = 33;

/// Copies a collector's event about itself. `position` is its place in the collector's history.
pub fn note(context: &CallContext, event: &EventRef, argument: &[u8], position: u64) {
    let is_periodic = event.observation != Observation::Gap
        && matches!(event.action, Heartbeat::ACTION | Inventory::ACTION);
    // The parts of an inventory have the same time and the same unconfirmed runs.
    if is_periodic && event.attribute("part").is_some_and(|part| part != "1") {
        return;
    }
    let Ok(report) = Event::decode(argument) else {
        return;
    };
    let [reports, heartbeats] = [reports, heartbeats].map(|name| name(&context.actor, &context.sender));
    if Gap::of(&report).is_some_and(|gap| gap.kind() == GapKind::Reset) {
        // A run that is lost with the spool is certain up to the last heartbeat before.
        for last in logs::read(&heartbeats, logs::length(&heartbeats).saturating_sub(1), 1) {
            logs::append(&reports, &last.value);
        }
    }
    if !is_periodic || position == 0 {
        let kept = event.attributes().filter(|(name, _)| KEPT.contains(name));
        let kept = kept.map(|(name, value)| (name.to_owned(), value.to_owned()));
        logs::append(&reports, &copy(&report, kept.collect()));
    }
    if is_periodic {
        let listing = |unconfirmed| {
            copy(
                &report,
                Heartbeat {
                    unconfirmed,
                    ..Heartbeat::default()
                }
                .attributes(),
            )
        };
        let runs = Heartbeat::from_attributes(&report.attributes)
            .unconfirmed
            .into_iter()
            .take(MOST_UNCONFIRMED);
        let (others, named): (Vec<_>, Vec<_>) = runs.partition(|run| run.id == UnconfirmedRun::OTHERS);
        logs::append(&heartbeats, &listing(others));
        for run in named.into_iter().filter(|run| Subject::of(&run.id).is_some()) {
            if let Some(owner) = owners::owner_of(context, &run.id) {
                logs::append(&owner.log(&context.actor), &listing(vec![run]));
            }
        }
    }
}

/// Encodes a report with other attributes, and without scope and facts.
fn copy(report: &Event, attributes: BTreeMap<String, String>) -> Vec<u8> {
    let copy = Event {
        action: report.action.clone(),
        actor_id: report.actor_id.clone(),
        attributes,
        scope: String::new(),
        facts: None,
        ..*report
    };
    copy.encode()
}
