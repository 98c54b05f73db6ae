//! Tells the user about billed containers that may belong to somebody else.

use crate::commands::billing::biller;
use crate::error::{CliError, CliResult};
use crate::output::{sanitise, short_id};
use crate::session::Session;
use e2l_billing::{Record, Statement, Suspicion};

/// Most containers that are named.
const SHOWN: usize = 20;

/// Names the suspect containers. Returns whether there are any.
pub(super) async fn warn_of_suspects(
    session: &Session,
    record: &Record,
    statement: &Statement,
) -> CliResult<bool> {
    let suspects = biller(session)?
        .of(&record.name)
        .suspects(record, statement)
        .await?;
    for (id, suspicion) in suspects.iter().take(SHOWN) {
        let id = short_id(id);
        let why = match suspicion {
            Suspicion::NoTaskOf(service) => {
                format!("no Swarm manager names {id} as a task of {}", sanitise(service))
            }
            Suspicion::NamedLikeId => format!("{id} has another container's id as its name"),
            Suspicion::LargerThanHost => format!("the limits of {id} exceed the size of its host"),
        };
        session.note(&format!("NOT CONFIRMED: {why}"));
    }
    if suspects.len() > SHOWN {
        session.note(&format!("and {} more", suspects.len() - SHOWN));
    }
    Ok(!suspects.is_empty())
}

/// The error of `statement accept` if there are such containers.
pub(super) fn not_accepted() -> CliError {
    CliError::refused(
        "not accepted: these containers may not be yours",
        "look at them with `e2l history ID`; then dispute the statement, or repeat this command with --allow-unconfirmed",
    )
}
