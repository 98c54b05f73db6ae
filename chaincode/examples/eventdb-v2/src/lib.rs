//! Version 2 of the events contract: an example of an upgrade.
//!
//! It adds the query `runningContainers`, which lists the containers of a Swarm service that ran at a given
//! time. Each new event updates the query's index. Existing events are indexed in preparation steps, before
//! this version becomes active. The functions of version 1 are unchanged copies.

mod create_event;
mod fields;
mod index;
mod listing;
mod owners;
mod prepare;
mod readings;
mod reports;
mod routine;
mod running;
mod transition;

use event2ledger::ledger::types::{ArgumentEncoding, FunctionDescription, FunctionKind, RejectionKind};
use transition::Transition;

wit_bindgen::generate!({ path: "../../../wit", world: "preparing-contract" });

fn reject(message: impl Into<String>) -> Rejection {
    Rejection {
        message: message.into(),
        kind: RejectionKind::Refused,
    }
}

struct EventDb;

const FUNCTIONS: [(&str, FunctionKind, ArgumentEncoding, &str); 5] = [
    (
        "createEvent",
        FunctionKind::Invoke,
        ArgumentEncoding::Event,
        "Stores an event in its collector's history of a container or service.",
    ),
    (
        readings::FUNCTION,
        FunctionKind::Invoke,
        ArgumentEncoding::Json,
        "Stores a list of readings, each in its owner's log.",
    ),
    (
        "getHistory",
        FunctionKind::Query,
        ArgumentEncoding::Json,
        "The events of one id in ledger order, as one collector has recorded them: {\"id\": \"...\", \"collector\": \"ACTOR/NAME\", \
         \"from\": 0, \"limit\": 100}.",
    ),
    (
        "queryAllEvents",
        FunctionKind::Query,
        ArgumentEncoding::Json,
        "All events of a day in ledger order: {\"day\": \"2026-12-19\", \"actor\": \"provider\", \"from\": 0, \"limit\": 100}.",
    ),
    (
        "runningContainers",
        FunctionKind::Query,
        ArgumentEncoding::Json,
        "The containers of a service that ran at a moment, in nanoseconds: {\"service\": \"...\", \"at\": 0}.",
    ),
];

fn unknown(function: &str) -> Rejection {
    let known: Vec<&str> = FUNCTIONS.iter().map(|(name, ..)| *name).collect();
    reject(format!(
        "there is no function `{function}` of this kind; the functions are {}",
        known.join(", ")
    ))
}

fn create_event(context: &CallContext, argument: &[u8]) -> Result<Vec<u8>, Rejection> {
    let answer = create_event::create_event(context, argument)?;
    if let Some(transition) = Transition::of((&context.actor, &context.sender), argument)? {
        transition.keep_newest(context);
    }
    Ok(answer)
}

impl Guest for EventDb {
    fn describe() -> Description {
        let functions = FUNCTIONS
            .iter()
            .map(|(name, kind, argument, summary)| FunctionDescription {
                name: (*name).to_owned(),
                kind: *kind,
                argument: *argument,
                summary: (*summary).to_owned(),
            });
        Description {
            name: "eventdb".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            functions: functions.collect(),
        }
    }

    fn invoke(context: CallContext, function: String, argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        match function.as_str() {
            "createEvent" => create_event(&context, &argument),
            readings::FUNCTION => readings::record(&context, &argument),
            other => Err(unknown(other)),
        }
    }

    fn query(context: CallContext, function: String, argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        match function.as_str() {
            "getHistory" => listing::get_history(&argument),
            "queryAllEvents" => listing::query_all_events(&context, &argument),
            "runningContainers" => running::running_containers(&argument),
            other => Err(unknown(other)),
        }
    }

    fn prepare(_context: CallContext, from: String) -> Result<bool, Rejection> {
        prepare::prepare(&from)
    }
}

export!(EventDb);
