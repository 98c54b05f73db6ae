//! The collector component, which decides what collectors record.
//!
//! A collector calls `record` for each container or service event before spooling it. The answer says whether
//! the event is recorded, and with which action and attributes. The collector fills in all other fields.
//!
//! Peers only store this component; collectors run it, without state. It must be deterministic.

mod record;
mod rules;

use event2ledger::ledger::types::{ArgumentEncoding, FunctionDescription, FunctionKind, RejectionKind};

wit_bindgen::generate!({ path: "../../wit", world: "contract" });

/// Name of the component's only function.
const RECORD: &str = "record";

struct Collector;

fn reject(message: impl Into<String>) -> Rejection {
    Rejection {
        message: message.into(),
        kind: RejectionKind::Refused,
    }
}

impl Guest for Collector {
    fn describe() -> Description {
        Description {
            name: "collector".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            functions: vec![FunctionDescription {
                name: RECORD.to_owned(),
                kind: FunctionKind::Query,
                argument: ArgumentEncoding::Json,
                summary: "How an event is recorded: {\"Type\": \"container\", \"Action\": \"start\", \"Actor\": {\"ID\": \
                          \"...\", \"Attributes\": {}}, ...}."
                    .to_owned(),
            }],
        }
    }

    fn invoke(_context: CallContext, function: String, _argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        Err(reject(format!(
            "`{function}` cannot be invoked: collectors ask `{RECORD}`, a query"
        )))
    }

    fn query(_context: CallContext, function: String, argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        if function != RECORD {
            return Err(reject(format!(
                "there is no query `{function}`; the only query is `{RECORD}`"
            )));
        }
        record::record(&argument).map_err(reject)
    }
}

export!(Collector);
