//! Sends readings to the events contract, each series in the order of its times.

use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::session::request::request;
use e2l_ledger::event::reading::{FUNCTION, MAX_IN_CALL, Outcome, Reading};
use e2l_ledger::{Call, ValidationCode};
use e2l_usage::EVENTS_CONTRACT;
use futures::{StreamExt, TryStreamExt};
use std::collections::BTreeMap;

/// How many calls wait for their blocks at once.
const AT_ONCE: usize = 32;

/// Readings, each with its place in the caller's list.
type Placed<'a> = Vec<(usize, &'a Reading)>;

/// Sends readings, and returns the proven outcome of each by its place.
///
/// # Errors
/// The ledger refuses a call, or no peer answers.
pub async fn all(session: &Session, readings: Placed<'_>) -> CliResult<BTreeMap<usize, Outcome>> {
    // It drops the note about each transaction.
    let (quiet, rounds) = (session.collecting_warnings(), rounds(readings));
    let mut outcomes = BTreeMap::new();
    for round in &rounds {
        let calls = futures::stream::iter(round).map(|readings| call(&quiet, readings));
        outcomes.extend(calls.buffer_unordered(AT_ONCE).try_concat().await?);
    }
    Ok(outcomes)
}

/// Packs readings into rounds of calls. The calls of a round may be executed in any order, so only one of them has a series.
fn rounds(mut readings: Placed<'_>) -> Vec<Vec<Placed<'_>>> {
    readings.sort_by_key(|&(_, reading)| (&reading.series, reading.sample.time_nano));
    let mut rounds = Vec::<Vec<Placed<'_>>>::new();
    for series in readings.chunk_by(|one, next| one.1.series == next.1.series) {
        rounds.resize(rounds.len().max(series.len().div_ceil(MAX_IN_CALL)), Vec::new());
        for (round, part) in rounds.iter_mut().zip(series.chunks(MAX_IN_CALL)) {
            match round.last_mut() {
                Some(call) if call.len() + part.len() <= MAX_IN_CALL => call.extend(part),
                _ => round.push(part.to_vec()),
            }
        }
    }
    rounds
}

async fn call(session: &Session, readings: &[(usize, &Reading)]) -> CliResult<Vec<(usize, Outcome)>> {
    const AGAIN: &str = "Some readings may be recorded, as `e2l customer reading list` shows. With the same time, one counts once";
    let (places, readings): (Vec<usize>, Vec<&Reading>) = readings.iter().copied().unzip();
    let call = Call {
        chaincode: EVENTS_CONTRACT.to_owned(),
        function: FUNCTION.to_owned(),
        argument: serde_json::to_vec(&readings)
            .map_err(|error| CliError::usage(error, "report this as a defect"))?,
    };
    let result = request(session, call)
        .await
        .map_err(|error| error.and_next(AGAIN))?
        .result;
    let output = String::from_utf8_lossy(&result.output);
    match serde_json::from_str::<Vec<Outcome>>(&output) {
        Ok(outcomes) if result.code == ValidationCode::Valid && outcomes.len() == places.len() => {
            Ok(places.into_iter().zip(outcomes).collect())
        }
        _ if output.starts_with("there is no function") => Err(CliError::refused(
            format!("this network's contract `{EVENTS_CONTRACT}` is too old to take readings"),
            format!(
                "upgrade it: an administrator runs `e2l chaincode propose {EVENTS_CONTRACT}`, then each other actor `e2l proposal approve ID`"
            ),
        )),
        _ => Err(CliError::refused(
            format!("the ledger has refused readings: {}", quoted(output)),
            result.code.remedy(),
        )
        .and_next(AGAIN)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::reading::fields::parse;
    use e2l_portal::NewReading;

    #[test]
    fn a_series_is_sent_in_order_and_in_one_call_of_a_round() {
        let reading = |project: &str, time| {
            let new = NewReading {
                project: project.to_owned(),
                name: "traffic".to_owned(),
                value: "1B".to_owned(),
                ..NewReading::default()
            };
            parse(&new, time).unwrap()
        };
        let counts = [("a", 50), ("b", 170), ("c", 50), ("d", 30), ("e", 81)];
        let all = counts
            .map(|(project, count)| Vec::from_iter((1..=count).rev().map(|time| reading(project, time))));
        let rounds = rounds(all.iter().flatten().enumerate().collect());
        let sizes = Vec::from_iter(
            rounds
                .iter()
                .map(|round| Vec::from_iter(round.iter().map(Vec::len))),
        );
        assert_eq!(sizes, [vec![50, 80, 80, 80], vec![80, 1], vec![10]]);
        let of_b = rounds
            .iter()
            .flatten()
            .flatten()
            .filter(|(_, one)| one.series.owner == "project=b");
        assert!(of_b.map(|(_, one)| one.sample.time_nano).eq(1..=170));
    }
}
