//! Infers missed changes of Swarm services. A Swarm keeps only the last change, so a gap covers any earlier
//! ones.

use super::inferred;
use super::known::Service;
use super::{Context, InspectedService, Known};
use crate::events::gap;
use e2l_ledger::event::Event;
use std::collections::BTreeSet;

/// Returns the events that bring the record of all services in line with the manager's list.
pub fn missed(known: &Known, asked_at: u64, seen: &[InspectedService], context: &Context) -> Vec<Event> {
    let mut events = Vec::new();
    let there: BTreeSet<&str> = seen.iter().map(|service| service.id.as_str()).collect();
    let forgotten = known.services_forgotten_nano().map(|nano| nano.saturating_add(1));
    let new_from = context.opened_nano.max(forgotten.unwrap_or(i64::MIN));
    for service in seen {
        if !known.changed_since(&service.id, asked_at) {
            events.extend(one(
                known.service(&service.id),
                service,
                new_from,
                context.now_nano,
            ));
        }
    }
    for (id, _) in known.services() {
        if !there.contains(id.as_str()) && !known.changed_since(id, asked_at) {
            events.push(inferred::of_service(
                (id.as_str(), None),
                ("remove", context.now_nano),
                context.now_nano,
            ));
        }
    }
    events
}

/// Returns the missed events of one service. For a service without a record, nothing before `new_from` is
/// inferred.
fn one(entry: Option<&Service>, seen: &InspectedService, new_from: i64, now_nano: i64) -> Vec<Event> {
    let event = |action, nano| {
        inferred::of_service(
            (seen.id.as_str(), Some(seen.name.as_str())),
            (action, nano),
            now_nano,
        )
    };
    let updated = seen.updated_nano;
    match entry {
        Some(entry) if entry.updated_nano == updated || entry.late_event_nano == Some(updated) => Vec::new(),
        Some(entry) => {
            let bounds = (entry.updated_nano, updated);
            let gap = gap::unproven(&seen.id, "changes of the service between were not read", bounds);
            vec![gap, event("update", updated)]
        }
        None if seen.created_nano >= new_from => {
            let mut events = vec![event("create", seen.created_nano)];
            if updated != seen.created_nano {
                events.push(event("update", updated));
            }
            events
        }
        None if updated >= new_from => vec![event("update", updated)],
        None => Vec::new(),
    }
}
