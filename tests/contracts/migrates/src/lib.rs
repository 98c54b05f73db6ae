//! A contract that exports `migrate` and no `prepare`: a version that takes the place of `upgrades`, whose calls have written
//! down under `migrate` what it does: `refuse`, `trap`, `append` (900,000 entries to one log), or anything else to succeed.
//! It writes first in any case.

use event2ledger::ledger::{logs, state};
use event2ledger::ledger::types::RejectionKind;

wit_bindgen::generate!({ path: "../../../wit", world: "migrating-contract" });

struct Migrates;

fn reject(message: impl Into<String>) -> Rejection {
    Rejection {
        message: message.into(),
        kind: RejectionKind::Refused,
    }
}

/// Overwrites what the migration has written, so that tests see whether a trial leaves traces. After the order `greedy` it never ends.
fn create_event() -> Result<Vec<u8>, Rejection> {
    state::get(b"migrated").ok_or_else(|| reject("it has not migrated"))?;
    state::put(b"migrated", b"overwritten");
    state::delete(b"migrated");
    state::delete(b"counted");
    logs::append(b"log", b"of the trial");
    logs::append(b"other", b"of the trial");
    while state::get(b"migrate").as_deref() == Some(b"greedy") {}
    Err(reject("it takes no events"))
}

impl Guest for Migrates {
    fn describe() -> Description {
        Description {
            name: "migrates".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            functions: Vec::new(),
        }
    }

    /// What the migration has written.
    fn invoke(_context: CallContext, function: String, _argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        if function == "createEvent" {
            return create_event();
        }
        state::get(b"migrated").ok_or_else(|| reject("it has not migrated"))
    }

    fn query(_context: CallContext, _function: String, argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        state::get(&argument).ok_or_else(|| reject("no such key"))
    }

    fn migrate(_context: CallContext, from: String) -> Result<Vec<u8>, Rejection> {
        state::put(b"migrated", from.as_bytes());
        match state::get(b"migrate").as_deref() {
            Some(b"refuse") => Err(reject("the migration refuses")),
            Some(b"trap") => panic!(),
            Some(b"append") => {
                for number in 0..900_000 {
                    assert_eq!(logs::append(b"log", b""), number);
                }
                Ok(Vec::new())
            }
            _ => Ok(Vec::new()),
        }
    }
}

export!(Migrates);
