//! `createEvent`.

use crate::event2ledger::ledger::types::RejectionKind;
use crate::event2ledger::ledger::{logs, state};
use crate::{CallContext, Rejection, index, reject, routine};
use e2l_event::logs::{ACTORS, MAX_HEARTBEAT, Recording, days, heartbeat_key, of_day};
use e2l_event::report::Heartbeat;
use e2l_event::{Day, Event, EventError, EventKind, Glance, Subject};

/// Longest action of a service, bytes: it is part of a key.
const MAX_SERVICE_ACTION: usize = 256;

/// Checks the event and appends it to the history that its collector keeps of whom it is about, and to its actor's log of the day. The
/// host keeps the bytes once, as part of the transaction, with the transaction's id and its sender's CommonName. Of a service's
/// event each manager of a Swarm reports the same occurrence: the first counts, the others are witnesses.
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
    // An argument has at most 4 GiB: the host's limits are far below.
    let length = argument.len() as u32;
    let history = Recording::by(&context.actor, &context.sender, event.subject).log();
    let position = logs::append_argument(&history, 0, length);
    routine::note(context, &event, &history, position);
    let day = Day::filed(event.time_nano, context.block_time_nano);
    let begins_day = logs::append_argument(&of_day(&context.actor, day), 0, length) == 0;
    if begins_day && logs::append(&days(&context.actor), &day.text()) == 0 {
        logs::append(ACTORS, context.actor.as_bytes());
    }
    index::note(context, &event, position);
    Ok(Vec::new())
}

/// What is said of a collector is said by itself, so that its statements are a history of their own.
fn speaks_for_itself(context: &CallContext, event: &Glance) -> Result<(), Rejection> {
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

/// Keeps a collector's newest heartbeat where it is found without reading its history: block time, then the event.
fn keep_heartbeat(context: &CallContext, argument: &[u8]) {
    let value = [context.block_time_nano.to_be_bytes().as_slice(), argument].concat();
    if value.len() <= MAX_HEARTBEAT {
        state::put(&heartbeat_key(&context.actor, &context.sender), &value);
    }
}

/// Keeps the transaction that reported a service's occurrence first; rejects another report of it by the same actor.
fn occurs_once(context: &CallContext, event: &Glance) -> Result<(), Rejection> {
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

/// Managers know an occurrence by the time that the Swarm's store gave it, but each takes the time of a removal from its
/// own clock: a service is removed once. One actor's reports do not stand in the way of another's. An actor's name has no
/// slash, and ids and times have one length, so that no two occurrences have one key.
fn occurrence(context: &CallContext, event: &Glance) -> Vec<u8> {
    let time_nano = if event.action == "remove" { 0 } else { event.time_nano };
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

/// Most calls bring good events: only a bad one is decoded, to say what is wrong with it.
fn glance(argument: &[u8]) -> Result<Glance<'_>, EventError> {
    match Glance::of(argument) {
        Some(checked) => checked,
        None => Err(Event::decode(argument).err().unwrap_or(EventError::Missing("event"))),
    }
}
