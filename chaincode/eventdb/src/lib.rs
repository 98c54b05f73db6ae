//! The events contract. It has the three functions of the thesis that event2ledger is based on:
//!
//! - `createEvent` appends a life-cycle event to its collector's history of a container or service.
//! - `getHistory` returns the events of one history.
//! - `queryAllEvents` returns all events of a day, in ledger order.
//!
//! `recordReadings` stores what no container engine reports, such as the size of a volume.
//!
//! Histories and indexes are append-only logs that the peer keeps, so a reader can verify that they are
//! complete.

mod create_event;
mod index;
mod listing;
mod owners;
mod readings;
mod reports;
mod routine;

use event2ledger::ledger::types::{ArgumentEncoding, FunctionDescription, FunctionKind, RejectionKind};

wit_bindgen::generate!({ path: "../../wit", world: "contract" });

fn reject(message: impl Into<String>) -> Rejection {
    Rejection {
        message: message.into(),
        kind: RejectionKind::Refused,
    }
}

struct EventDb;

const FUNCTIONS: [(&str, FunctionKind, ArgumentEncoding, &str); 4] = [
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
];

fn unknown(function: &str) -> Rejection {
    let known: Vec<&str> = FUNCTIONS.iter().map(|(name, ..)| *name).collect();
    reject(format!(
        "there is no function `{function}` of this kind; the functions are {}",
        known.join(", ")
    ))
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
            "createEvent" => create_event::create_event(&context, &argument),
            readings::FUNCTION => readings::record(&context, &argument),
            other => Err(unknown(other)),
        }
    }

    fn query(context: CallContext, function: String, argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        match function.as_str() {
            "getHistory" => listing::get_history(&argument),
            "queryAllEvents" => listing::query_all_events(&context, &argument),
            other => Err(unknown(other)),
        }
    }
}

export!(EventDb);
