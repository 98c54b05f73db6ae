//! Tells the user about billed containers that only claim to be tasks of a service.

use crate::commands::billing::biller;
use crate::error::{CliError, CliResult};
use crate::output::{sanitise, short_id};
use crate::session::Session;
use e2l_billing::{Record, Statement};

/// Most unconfirmed containers that are listed.
const SHOWN: usize = 20;

/// Names the billed containers that no Swarm manager confirms. Returns whether there are any.
pub(super) async fn warn_of_unconfirmed(
    session: &Session,
    record: &Record,
    statement: &Statement,
) -> CliResult<bool> {
    let unconfirmed = biller(session)?
        .of(&record.name)
        .unconfirmed_tasks(record, statement)
        .await?;
    for (id, service) in unconfirmed.iter().take(SHOWN) {
        session.note(&format!(
            "NOT CONFIRMED: no Swarm manager names {} as a task of {}",
            short_id(id),
            sanitise(service)
        ));
    }
    if unconfirmed.len() > SHOWN {
        session.note(&format!("and {} more", unconfirmed.len() - SHOWN));
    }
    Ok(!unconfirmed.is_empty())
}

/// Returns the error of `e2l statement accept` for containers that no Swarm manager confirms.
pub(super) fn not_accepted() -> CliError {
    CliError::refused(
        "not accepted: these containers may have forged the service's label",
        "look at them with `e2l history ID`; then dispute the statement, or repeat this command with --allow unconfirmed",
    )
}
