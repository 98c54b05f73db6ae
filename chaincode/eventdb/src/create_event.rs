//! The function `createEvent`.

use crate::event2ledger::ledger::types::RejectionKind;
use crate::event2ledger::ledger::{logs, state};
use crate::{CallContext, Rejection, index, owners, reject, reports, routine};
use e2l_event::logs::{ACTORS, MAX_HEARTBEAT, Recording, days, heartbeat_key, of_day};
use e2l_event::report::Heartbeat;
use e2l_event::{Day, Event, EventError, EventKind, EventRef, Subject};

/// Maximum length of a service event's action, in bytes. The action becomes part of a state key.
const MAX_SERVICE_ACTION: usize = 256;

/// Validates an event, and indexes it. Appends it to two logs: the history of its container, service or
/// collector, and the actor's events of that day. Bills read it from further logs: see [`owners`] and [`reports`].
///
/// Log entries only refer to the event's bytes. The peer stores the bytes once, in the transaction, with the
/// transaction's id and the sender's CommonName.
///
/// Every manager of a Swarm reports the same service event. An actor's first report is recorded, and its
/// later ones are rejected with [`RejectionKind::Witness`].
pub fn create_event(context: &CallContext, argument: &[u8]) -> Result<Vec<u8>, Rejection> {
    if context.role != "collector" {
        return Err(reject(format!(
            "createEvent is for collectors; {} of {} has the role `{}`",
            context.sender, context.actor, context.role
        )));
    }
    let event = glance(argument).map_err(|error| reject(error.to_string()))?;
    speaks_for_itself(context, &event)?;
    match (event.kind, event.subject) {
        (EventKind::Service, _) => occurs_once(context, &event)?,
        (EventKind::Collector, Subject::Collector { .. }) if event.action == Heartbeat::ACTION => {
            keep_heartbeat(context, argument);
        }
        _ => {}
    }
    // The cast is safe: the peer limits arguments to far less than 4 GiB.
    let length = argument.len() as u32;
    let history = Recording::by(&context.actor, &context.sender, event.subject).log();
    let position = logs::append_argument(&history, 0, length);
    routine::note(context, &event, &history, position);
    let day = Day::filed(event.time_nano, context.block_time_nano);
    let begins_day = logs::append_argument(&of_day(&context.actor, day), 0, length) == 0;
    if begins_day && logs::append(&days(&context.actor), &day.text()) == 0 {
        logs::append(ACTORS, context.actor.as_bytes());
    }
    let mut is_first_today = false;
    match event.subject {
        Subject::Container(_) => is_first_today = owners::note(context, &event, (&history, position), length),
        Subject::Collector { .. } => reports::note(context, &event, argument, position),
        Subject::Service(_) => {}
    }
    index::note(context, &event, position, is_first_today);
    Ok(Vec::new())
}

/// Rejects an event about another collector, so that a collector's history holds only its own reports.
fn speaks_for_itself(context: &CallContext, event: &EventRef) -> Result<(), Rejection> {
    match event.subject {
        Subject::Collector { actor, name } if (actor, name) != (&*context.actor, &*context.sender) => {
            Err(reject(format!(
                "`Actor.ID` is the collector {}: only that collector says something of itself",
                event.actor_id
            )))
        }
        _ => Ok(()),
    }
}

/// Stores a collector's newest heartbeat in the state, so that readers need not search its history. The value
/// is the block time followed by the event.
fn keep_heartbeat(context: &CallContext, argument: &[u8]) {
    let value = [context.block_time_nano.to_be_bytes().as_slice(), argument].concat();
    if value.len() <= MAX_HEARTBEAT {
        state::put(&heartbeat_key(&context.actor, &context.sender), &value);
    }
}

/// Deduplicates service events. Stores the id of the first transaction that reports an event, and rejects the
/// same actor's later reports of that event.
fn occurs_once(context: &CallContext, event: &EventRef) -> Result<(), Rejection> {
    if event.action.len() > MAX_SERVICE_ACTION {
        return Err(reject(format!(
            "`Action` of a service has {} bytes, at most {MAX_SERVICE_ACTION} are allowed",
            event.action.len()
        )));
    }
    let key = occurrence(context, event);
    let Some(first) = state::get(&key) else {
        state::put(&key, &context.transaction_id);
        return Ok(());
    };
    let first = first.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    Err(Rejection {
        message: format!("transaction {first} has reported it first"),
        kind: RejectionKind::Witness,
    })
}

/// Returns the state key by which a service event is deduplicated.
///
/// The key includes the event's time. All Swarm managers report the same time, because it comes from the
/// Swarm's store. The exception is `remove`, which each manager dates by its own clock. A service is removed
/// only once, so the key of `remove` uses time 0.
///
/// The key includes the actor, so that no actor can block another's reports. Keys are unambiguous: an actor's
/// name has no slash, and ids and times have fixed lengths.
fn occurrence(context: &CallContext, event: &EventRef) -> Vec<u8> {
    let time_nano = if event.action == "remove" {
        0
    } else {
        event.time_nano
    };
    [
        b"once/".as_slice(),
        context.actor.as_bytes(),
        b"/",
        event.actor_id.as_bytes(),
        b"/",
        &time_nano.to_be_bytes(),
        event.action.as_bytes(),
    ]
    .concat()
}

/// Validates an event without decoding it. Only a malformed event is fully decoded, for its error message.
fn glance(argument: &[u8]) -> Result<EventRef<'_>, EventError> {
    match EventRef::of(argument) {
        Some(checked) => checked,
        None => Err(Event::decode(argument)
            .err()
            .unwrap_or(EventError::Missing("event"))),
    }
}
