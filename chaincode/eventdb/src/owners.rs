//! Owners' logs, which have the events of one customer's containers and nobody else's (docs/spec/event.md, "Owners").

use crate::CallContext;
use crate::event2ledger::ledger::{logs, state};
use crate::index::IMAGE;
use e2l_event::attributes::{IMAGE_LABELS, RESTATED, is_provisional, lists_doubt};
use e2l_event::labels::{COMPOSE_SERVICE, RELABEL_ACTION};
use e2l_event::logs::{Index, Owner};
use e2l_event::{Day, EventKind, EventRef, Observation, is_probe};

/// The actions that bills read.
const BILLED_ACTIONS: [&str; 12] = [
    "create",
    "start",
    "die",
    "inspect",
    "destroy",
    "pause",
    "unpause",
    "update",
    "rename",
    "running",
    "clock",
    RELABEL_ACTION,
];
/// Most gaps before a container's first description that are copied to its owner's log, and the most bytes of each.
const MOST_GAPS: (usize, usize) = (4, 4096);

/// Only its id stands for an event of more bytes. Whole copies could exceed what a call may write.
const MAX_COPIED: u32 = 32 << 10;

/// A container's owner, if it has one.
#[derive(Clone, PartialEq)]
struct Ownership {
    owner: Option<Owner>,
    /// Whether its image or its pod could not be read, so that a `labels` event decides again.
    is_provisional: bool,
}

impl Ownership {
    fn of(event: &EventRef) -> Self {
        let image_labels = event.attribute(IMAGE_LABELS);
        // Each lookup scans all attributes, and that costs fuel.
        let attribute = |key: &str| match key {
            IMAGE_LABELS => image_labels,
            COMPOSE_SERVICE => None,
            key => event.attribute(key),
        };
        Self {
            owner: Owner::of(|key| attribute(key).filter(|_| !lists_doubt(image_labels, key))),
            is_provisional: is_provisional(attribute),
        }
    }

    /// Returns the new ownership, if an event that describes a container decides on one.
    fn decided_by(event: &EventRef, known: Option<&Self>) -> Option<Self> {
        match (known, event.action) {
            (None, _) => Some(Self::of(event)),
            (Some(known), RELABEL_ACTION) if known.is_provisional => Some(Self::of(event)),
            // The id was reused after a lost `destroy`, a forged event has named another owner, or the actors have begun
            // or ceased to record the owners' label.
            (Some(known), "create" | "running" | RELABEL_ACTION) => Some(Self::of(event))
                .filter(|own| own.owner.is_some() && !own.is_provisional && own.owner != known.owner),
            _ => None,
        }
    }
}

/// What the state has of a container until it is removed.
#[derive(Default)]
struct Filed {
    /// The day of the last block that has described it.
    day: Vec<u8>,
    /// `None` until an event has described it to this version of the contract.
    ownership: Option<Ownership>,
}

impl Filed {
    fn key(context: &CallContext, id: &str) -> Vec<u8> {
        ["filed", &context.actor, &context.sender, id]
            .join("/")
            .into_bytes()
    }

    fn get(key: &[u8]) -> Option<Self> {
        let value = state::get(key)?;
        let (day, rest) = value.split_at_checked("2026-12-19".len())?;
        let ownership = rest.split_first().map(|(flag, owner)| Ownership {
            owner: (!owner.is_empty()).then(|| Owner(owner.to_vec())),
            is_provisional: *flag == 1,
        });
        Some(Self {
            day: day.to_vec(),
            ownership,
        })
    }

    fn put(key: &[u8], day: &[u8], ownership: &Ownership) {
        let owner = ownership.owner.as_ref().map_or(&[][..], |owner| &owner.0);
        state::put(key, &[day, &[u8::from(ownership.is_provisional)], owner].concat());
    }
}

/// Returns the owner of a container that the caller has recorded, and that was not removed.
pub fn owner_of(context: &CallContext, id: &str) -> Option<Owner> {
    Filed::get(&Filed::key(context, id))?.ownership?.owner
}

/// Appends an event of `length` bytes about a container to its owner's log. `position` is the event's place in
/// `history`. Returns whether it is the first in today's blocks that describes the container.
pub fn note(context: &CallContext, event: &EventRef, (history, position): (&[u8], u64), length: u32) -> bool {
    let is_of_container = event.kind == EventKind::Container;
    if is_of_container && position > 0 && is_probe(event.action) {
        return false;
    }
    let key = Filed::key(context, event.actor_id);
    let filed = (position > 0)
        .then(|| Filed::get(&key))
        .flatten()
        .unwrap_or_default();
    let known = filed.ownership.as_ref();
    // An event that carries the container's attributes always includes the image, with every container engine.
    let describes = is_of_container && event.attribute(IMAGE).is_some();
    let decided = describes.then(|| Ownership::decided_by(event, known)).flatten();
    let decides = decided.is_some();
    let ownership = decided.as_ref().or(known);
    let [former, owner] = [known, ownership].map(|one| one?.owner.as_ref());
    let copied = if length <= MAX_COPIED {
        (0, length)
    } else {
        event.id_span()
    };
    if let Some(former) = former.filter(|former| Some(*former) != owner) {
        // The `labels` that completes a description says all that the former owner needs. Otherwise its bills read the
        // history.
        let (from, length) = if event.action == RELABEL_ACTION && known.is_some_and(|one| one.is_provisional)
        {
            copied
        } else {
            event.id_span()
        };
        logs::append_argument(&former.log(&context.actor), from, length);
    }
    let is_billed =
        decides || event.observation == Observation::Gap || BILLED_ACTIONS.contains(&event.action);
    if let Some(owner) = owner.filter(|_| is_billed) {
        let gaps = known.map_or_else(|| gaps_before(history, position), |_| Vec::new());
        append(context, event, owner, gaps, copied);
    }
    let today = Day::of(context.block_time_nano).text();
    let is_first_today = describes && filed.day != today;
    match ownership {
        _ if is_of_container && event.action == "destroy" => state::delete(&key),
        Some(ownership) if is_first_today || decides => Filed::put(&key, &today, ownership),
        _ => {}
    }
    is_first_today
}

/// Appends `gaps` and a span of the event to an owner's log, and notes if the container is not restated.
fn append(
    context: &CallContext,
    event: &EventRef,
    owner: &Owner,
    gaps: Vec<Vec<u8>>,
    (from, length): (u32, u32),
) {
    let (log, actor) = (owner.log(&context.actor), context.actor.as_str());
    for gap in &gaps {
        logs::append(&log, gap);
    }
    logs::append_argument(&log, from, length);
    if event.kind == EventKind::Container
        && matches!(event.action, "start" | RELABEL_ACTION)
        && event.attribute(RESTATED).is_none()
    {
        logs::append(&owner.incomplete(actor), &context.block_time_nano.to_be_bytes());
    }
}

/// Call this before filing a container in an index. For the first one of an owner, it notes up to when an older contract
/// has filed others, which the owner's log lacks.
pub fn open(actor: &str, index: Index<'_>) {
    let incomplete = Owner::listed_in(index).map(|owner| owner.incomplete(actor));
    if let Some(incomplete) = incomplete.filter(|log| logs::length(log) == 0) {
        let list = index.log(actor);
        let last = logs::read(&list, logs::length(&list).saturating_sub(1), 1);
        let lacks_until = last.first().map_or(0, |entry| entry.block_time_nano);
        logs::append(&incomplete, &lacks_until.to_be_bytes());
    }
}

/// Returns the gaps just before a position of a history. A gap has no labels, so a new container's has had no owner.
fn gaps_before(history: &[u8], position: u64) -> Vec<Vec<u8>> {
    let is_gap = |value: &Vec<u8>| {
        let event = (value.len() <= MOST_GAPS.1)
            .then(|| EventRef::of(value)?.ok())
            .flatten();
        event.is_some_and(|event| event.observation == Observation::Gap)
    };
    let earlier = (0..position).rev().take(MOST_GAPS.0);
    let values = earlier.map_while(|position| Some(logs::read(history, position, 1).pop()?.value));
    let mut gaps = Vec::from_iter(values.take_while(is_gap));
    gaps.reverse();
    gaps
}
