//! How far a statement has come, and whether it is what the ledger gives.

use super::StatementName;
use crate::commands::billing::biller;
use crate::error::{CliError, CliResult};
use crate::output::stamp;
use crate::session::Session;
use e2l_billing::contract::Deed;
use e2l_billing::{Record, Statement};

/// How far a statement has come, in words; `None` if it was not issued.
pub(super) fn state_of(record: &Record, number: u32) -> Option<String> {
    let state = record.state(number)?;
    let words = match (state.is_cancelled, state.is_accepted) {
        (true, _) => "cancelled",
        (_, true) => "accepted",
        _ if state.disputed.is_empty() => "issued",
        // It is the customer's turn.
        _ if !answered_lines(record, number).is_empty() => "answered",
        _ => "disputed",
    };
    if !["answered", "disputed"].contains(&words) {
        return Some(words.to_owned());
    }
    let lines: Vec<String> = state.disputed.iter().map(u32::to_string).collect();
    let noun = if lines.len() == 1 { "line" } else { "lines" };
    Some(format!("{words}: {noun} {}", lines.join(", ")))
}

/// The disputed lines of a statement if the issuer has answered all of them; otherwise nothing.
pub(super) fn answered_lines(record: &Record, number: u32) -> Vec<u32> {
    let disputed = record.state(number).into_iter().flat_map(|state| &state.disputed);
    let answered = disputed.map(|line| is_answered(record, number, *line).then_some(*line));
    answered.collect::<Option<_>>().unwrap_or_default()
}

/// Whether the issuer had the last word about a line.
fn is_answered(record: &Record, number: u32, wanted: u32) -> bool {
    let last = record.said.iter().rev().find_map(|said| match said.deed {
        Deed::Dispute { statement, line, .. } if (statement, line) == (number, wanted) => Some(false),
        Deed::Answer { statement, line, .. } if (statement, line) == (number, wanted) => Some(true),
        _ => None,
    });
    last == Some(true)
}

/// When a statement was issued, and how far it has come.
pub(super) fn state(record: &Record, number: u32) -> String {
    let issued = record.issued(number).map_or(0, |(_, said)| said.time_nano);
    match state_of(record, number).as_deref() {
        None => "draft, not issued".to_owned(),
        Some("cancelled") => "CANCELLED by its issuer: do not pay".to_owned(),
        Some("issued") => format!("issued {} UTC", day_and_time(issued)),
        Some(state) => format!("issued {} UTC, {state}", day_and_time(issued)),
    }
}

/// Without seconds.
pub(super) fn day_and_time(nano: i64) -> String {
    stamp(nano).chars().take(16).collect()
}

/// What was said of a tariff, and one of its statements as the ledger gives it.
pub(super) async fn computed(session: &Session, name: &StatementName) -> CliResult<(Record, Statement)> {
    let live = biller(session)?;
    let biller = live.of(&name.tariff);
    let record = biller.record().await?;
    let statement = biller.again(&record, name.number).await?;
    Ok((record, statement))
}

/// Checks the statements between the last accepted one and this one. Accepting this one makes them permanent, and a false one may have dropped a credit.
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

/// Compares a statement that the ledger gives with what its issuer has put there.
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
                "{name} is NOT what the ledger gives: its issuer says {} {}, and the ledger gives {} {}",
                issued.total, statement.currency, statement.total, statement.currency
            ),
            "do not pay it: object with `e2l statement dispute`. Its issuer can take it back with `e2l statement cancel`",
        )),
    }
}
