//! Checks that an issued statement is the one that follows from the ledger.

use super::StatementName;
use crate::commands::billing::biller;
use crate::error::{CliError, CliResult};
use crate::output::stamp;
use crate::session::Session;
use e2l_billing::{Record, Statement};

/// Formats nanoseconds since the Unix epoch as a UTC date and time, without seconds.
pub(super) fn day_and_time(nano: i64) -> String {
    stamp(nano).chars().take(16).collect()
}

/// Reads a tariff's record, and recomputes one of its statements from the ledger.
pub(super) async fn computed(session: &Session, name: &StatementName) -> CliResult<(Record, Statement)> {
    let live = biller(session)?;
    let biller = live.of(&name.tariff);
    let record = biller.record().await?;
    let statement = biller.again(&record, name.number).await?;
    Ok((record, statement))
}

/// Checks the statements between the last accepted one and `name`. Accepting `name` makes them permanent, and
/// a false one may have dropped a credit.
pub(super) async fn check_earlier(session: &Session, name: &StatementName, record: &Record) -> CliResult<()> {
    let is_open = |number: &u32| record.state(*number).is_some_and(|state| !state.is_accepted);
    for number in record.valid_before(name.number).rev().take_while(is_open) {
        let earlier = StatementName {
            number,
            ..name.clone()
        };
        is_as_issued(&earlier, &computed(session, &earlier).await?).map_err(|error| {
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

/// Checks that a recomputed statement equals what its issuer has signed, and that it waited for all
/// collectors.
pub(super) fn is_as_issued(name: &StatementName, (record, statement): &(Record, Statement)) -> CliResult<()> {
    if let Some(awaited) = record.not_waited_for(statement) {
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
