//! Builds inferred events in the form that the container engine would have used.

use super::Inspected;
use e2l_ledger::attributes::CONFLICT;
use e2l_ledger::event::{Event, EventKind, Facts, Observation};
use std::collections::BTreeMap;

/// Attributes of a `die` event that a `start` event does not have.
const EXIT_ATTRIBUTES: [&str; 3] = ["exitCode", "execDuration", CONFLICT];

/// Builds a container's event from its inspection. `image` and `name` overwrite labels of those keys, so that
/// no label can forge them.
pub fn of_container(seen: &Inspected, what: (&str, i64), facts: Facts, now_nano: i64) -> Event {
    let mut attributes = seen.labels.clone();
    attributes.insert("image".to_owned(), seen.image.clone());
    attributes.insert("name".to_owned(), seen.name.clone());
    let inferred = inferred(EventKind::Container, &seen.id, what, now_nano);
    Event {
        attributes,
        facts: Some(facts),
        ..inferred
    }
}

/// Builds the missed `start` of the run that `died` ends, with the attributes of that `die` event.
pub fn start_of(died: &Event, started_nano: i64, now_nano: i64) -> Event {
    let mut attributes = died.attributes.clone();
    attributes.retain(|name, _| !EXIT_ATTRIBUTES.contains(&name.as_str()));
    let image_digest = died.facts.as_ref().and_then(|facts| facts.image_digest.clone());
    let what = ("start", started_nano);
    Event {
        attributes,
        facts: Some(Facts {
            image_digest,
            started_nano: Some(started_nano),
            ..Facts::default()
        }),
        ..inferred(EventKind::Container, &died.actor_id, what, now_nano)
    }
}

/// Builds a container's `destroy` event. The true time is unknown, so it has the first time at which the
/// container was surely gone.
pub fn of_gone_container(id: &str, gone_nano: i64, now_nano: i64) -> Event {
    inferred(EventKind::Container, id, ("destroy", gone_nano), now_nano)
}

/// Builds a Swarm service's event, with the service's name if that is known.
pub fn of_service((id, name): (&str, Option<&str>), what: (&str, i64), now_nano: i64) -> Event {
    let mut event = inferred(EventKind::Service, id, what, now_nano);
    event.scope = "swarm".to_owned();
    event
        .attributes
        .extend(name.map(|name| ("name".to_owned(), name.to_owned())));
    event
}

/// Builds an event without attributes and facts.
pub fn inferred(kind: EventKind, id: &str, (action, time_nano): (&str, i64), now_nano: i64) -> Event {
    Event {
        kind,
        action: action.to_owned(),
        actor_id: id.to_owned(),
        attributes: BTreeMap::new(),
        scope: "local".to_owned(),
        time: time_nano / 1_000_000_000,
        time_nano,
        received_nano: now_nano,
        sequence: 0,
        observation: Observation::Inferred,
        facts: None,
    }
}
