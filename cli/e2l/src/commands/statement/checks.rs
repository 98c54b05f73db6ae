//! Checks of a statement before it is issued or accepted: it must follow from the ledger, apply the caller's
//! exclusions, and bill a container as a Swarm task only if a Swarm manager confirms that task.

use super::StatementName;
use crate::commands::billing::{biller, caller};
use crate::error::{CliError, CliResult};
use crate::output::{sanitise, short_id};
use crate::session::Session;
use crate::values::overrides::Override;
use e2l_billing::{Record, Statement};

/// At most this many unconfirmed containers are listed.
const SHOWN: usize = 20;

/// Reads a tariff's record, and recomputes one of its statements from the ledger.
pub(super) async fn recompute(session: &Session, name: &StatementName) -> CliResult<(Record, Statement)> {
    let live = biller(session)?;
    let biller = live.of(&name.tariff);
    let record = biller.record().await?;
    let statement = biller.again(&record, name.number).await?;
    Ok((record, statement))
}

/// Checks the statements between the last accepted one and `name`. Accepting `name` makes those statements
/// permanent, and a false one among them may have left out a credit.
pub(super) async fn check_earlier(session: &Session, name: &StatementName, record: &Record) -> CliResult<()> {
    let is_open = |number: &u32| record.state(*number).is_some_and(|state| !state.is_accepted);
    for number in record.valid_before(name.number).rev().take_while(is_open) {
        let earlier = StatementName {
            number,
            ..name.clone()
        };
        check_as_issued(&earlier, &recompute(session, &earlier).await?).map_err(|error| {
            error.and_next(&format!(
                "{name} builds on it and was not accepted; statements are cancelled newest first"
            ))
        })?;
        session.note(&format!(
            "{earlier} is not accepted yet, and cannot be cancelled once {name} is"
        ));
    }
    Ok(())
}

/// Checks that a recomputed statement equals what its issuer has signed, and that the issuer waited for all
/// collectors to report.
pub(super) fn check_as_issued(
    name: &StatementName,
    (record, statement): &(Record, Statement),
) -> CliResult<()> {
    if let Some(awaited) = record.unawaited_collector(statement) {
        return Err(CliError::refused(
            format!("{name} was issued before {awaited} had reported up to its end"),
            "do not pay it: object with `e2l statement dispute`",
        ));
    }
    let issued = record.issued(name.number).map(|(issued, _)| issued);
    match issued.filter(|issued| statement.issued().as_ref() != Some(issued)) {
        None => Ok(()),
        Some(issued) => Err(CliError::refused(
            format!(
                "{name} is WRONG: its issuer asks for {} {}, but the events and the tariff come to {} {}",
                issued.total, statement.currency, statement.total, statement.currency
            ),
            "do not pay it: object with `e2l statement dispute`. Its issuer can take it back with `e2l statement cancel`",
        )),
    }
}

/// Prints the billed containers that claim to be Swarm tasks, but that no Swarm manager confirms. Returns
/// whether there are any.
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

/// Prints the caller's exclusions that the statement does not apply. Returns whether there are any.
pub(super) fn warn_of_unexcluded(session: &Session, record: &Record, statement: &Statement) -> bool {
    let unapplied = record.unapplied_exclusions(&caller(session), statement);
    for exclusion in &unapplied {
        session.note(&format!(
            "NOT EXCLUDED: this statement counts the events of {exclusion}"
        ));
    }
    !unapplied.is_empty()
}

/// Refuses a statement that ignores the caller's exclusions, unless `--allow unexcluded` is given.
///
/// # Errors
/// The statement counts events that the caller's actor has asked to exclude.
pub(super) fn check_excluded(session: &Session, record: &Record, statement: &Statement) -> CliResult<()> {
    if session.allows(Override::Unexcluded) || !warn_of_unexcluded(session, record, statement) {
        return Ok(());
    }
    Err(CliError::refused(
        "you have asked to exclude these events; nothing was sent",
        "`e2l tariff show` says who has agreed, and when. Issue the statement while both sides agree, or add --allow unexcluded",
    ))
}
