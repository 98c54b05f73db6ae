//! Index logs, which list containers by name, image, project, service and label.
//!
//! A container is appended again on each day on which an event carries its attributes. So a reader finds all
//! containers of a recent period at the end of an index.

use crate::event2ledger::ledger::{logs, network, state};
use crate::{CallContext, owners};
use e2l_event::attributes::{IMAGE_LABELS, lists_doubt};
use e2l_event::labels::{COMPOSE_PROJECT, PLACEMENT, Placement, RELABEL_ACTION, is_agreed};
use e2l_event::logs::{Index, Recording, collectors, recorded};
use e2l_event::{EventKind, EventRef, Observation, Subject};

/// Attribute with a container's or service's name.
const NAME: &str = "name";
/// Attribute with a container's image.
pub const IMAGE: &str = "image";
/// Appends the id of the event's subject to the indexes that need it. `position` is the event's position in
/// its history. `is_first_today` says whether it is the first in today's blocks that describes its container.
pub fn note(context: &CallContext, event: &EventRef, position: u64, is_first_today: bool) {
    let is_first = position == 0;
    let (from, length) = event.id_span();
    // An index entry does not copy the id: it refers to the id's bytes in the argument. The peer records the
    // sender with each entry.
    let file = |log: &[u8]| logs::append_argument(log, from, length);
    let file_under = |index: Index| file(&index.log(&context.actor));
    if is_first && let Some(id) = event.subject.local_id() {
        file(&recorded(event.actor_id));
        file_under(Index::Short(id));
    }
    let (actor, collector) = (context.actor.as_str(), context.sender.as_str());
    let own = Recording::Collector { actor, collector };
    // A collector is added to its actor's list of collectors when it first records a container or reports on
    // itself.
    let is_new_collector = is_first
        && match event.subject {
            Subject::Container(_) => file_under(Index::Host(collector)) == 0 && logs::length(&own.log()) == 0,
            Subject::Collector { .. } => logs::length(&Index::Host(collector).log(actor)) == 0,
            Subject::Service(_) => false,
        };
    if is_new_collector {
        logs::append(&collectors(actor), own.id().as_bytes());
    }
    let belongs_to = match event.kind {
        EventKind::Container => of_container(event, is_first || is_first_today),
        EventKind::Service => of_service(context, event),
        EventKind::Collector => Vec::new(),
    };
    for index in belongs_to {
        owners::open(actor, index);
        file_under(index);
    }
}

/// Returns the indexes to which this event adds its container's id.
fn of_container<'a>(event: &EventRef<'a>, is_due: bool) -> Vec<Index<'a>> {
    match event.action {
        _ if is_due || is_described_anew(event) => belongs_to(event),
        "rename" => of_name(event),
        _ => Vec::new(),
    }
}

/// Whether the event's attributes may differ from those under which the container was last indexed.
fn is_described_anew(event: &EventRef) -> bool {
    match event.action {
        // The container may have a history already: its id may be reused, or a `rename` or an event signed
        // with a stolen key may have arrived first.
        "create" => true,
        // An inferred start may follow a gap in which the container changed.
        "start" => event.observation == Observation::Inferred,
        RELABEL_ACTION => true,
        "update" => event.subject.is_of_containerd(),
        _ => false,
    }
}

/// Returns the name index to which this event adds its service, if any. Each actor indexes a service once, at
/// the first event that has the service's name. That need not be the service's first event: reports on its
/// Swarm tasks may arrive earlier, and have no name.
fn of_service<'a>(context: &CallContext, event: &EventRef<'a>) -> Vec<Index<'a>> {
    let key = format!("named/{}/{}", context.actor, event.actor_id);
    if state::get(key.as_bytes()).is_some() {
        return Vec::new();
    }
    let names = of_name(event);
    if !names.is_empty() {
        state::put(key.as_bytes(), &[]);
    }
    names
}

/// Returns the index for the event's `name` attribute, if there is one.
fn of_name<'a>(event: &EventRef<'a>) -> Vec<Index<'a>> {
    let names = event.attributes().filter(|(name, _)| *name == NAME);
    names.map(|(_, value)| Index::Name(value)).collect()
}

/// Returns all indexes to which a container with the event's attributes belongs.
fn belongs_to<'a>(event: &EventRef<'a>) -> Vec<Index<'a>> {
    let agreed = network::label_keys();
    let matters = |name| {
        [NAME, IMAGE, IMAGE_LABELS].contains(&name) || PLACEMENT.contains(&name) || is_agreed(&agreed, name)
    };
    let attributes = Vec::from_iter(event.attributes().filter(|(name, _)| matters(name)));
    let attribute =
        |wanted: &str| Some(attributes[attributes.binary_search_by_key(&wanted, |pair| pair.0).ok()?].1);
    let placement = Placement::of(attribute);
    let other_name = placement
        .swarm_service
        .filter(|name| Some(*name) != placement.service);
    let fixed = [
        attribute(NAME).map(Index::Name),
        placement.pod.map(Index::Name),
        attribute(IMAGE).map(Index::Image),
        placement.service.map(Index::Service),
        other_name.map(Index::Service),
        placement.project.map(Index::Project),
        attribute(COMPOSE_PROJECT)
            .filter(|_| lists_doubt(attribute(IMAGE_LABELS), COMPOSE_PROJECT))
            .map(Index::Doubtful),
    ];
    let labels = attributes.iter().filter(|(key, _)| is_agreed(&agreed, key));
    let labels = labels.map(|&(key, value)| Index::Label { key, value });
    fixed.into_iter().flatten().chain(labels).collect()
}
