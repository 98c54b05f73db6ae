//! Finds the run that each row of a bill is about.

use super::{BilledRow, QUARTER, grain};
use crate::lines::RunPart;
use crate::money::whole;
use crate::statement::Statement;
use e2l_reader::{DAY, Interval, SHORT_ID};
use std::collections::BTreeMap;

/// For each line of a statement, and each of its runs, the rows that bill it.
type Assigned<'a> = Vec<Vec<Vec<&'a BilledRow>>>;

/// Assigns the rows that name a container. Also returns those for which the ledger has no run.
pub fn assign<'a>(
    statement: &Statement,
    parts: &[Vec<RunPart>],
    bill: &'a [BilledRow],
) -> (Assigned<'a>, Vec<&'a BilledRow>) {
    let mut by_name: BTreeMap<&str, Vec<(usize, usize)>> = BTreeMap::new();
    let mut by_id = by_name.clone();
    for (line, runs) in parts.iter().enumerate().take(statement.lines.len()) {
        for (run, part) in runs.iter().enumerate() {
            by_name.entry(&part.name).or_default().push((line, run));
            by_id.entry(&part.container).or_default().push((line, run));
        }
    }
    let mut assigned: Assigned<'a> = parts.iter().map(|runs| vec![Vec::new(); runs.len()]).collect();
    let mut invented = Vec::new();
    for row in bill.iter().filter(|row| !row.container.is_empty()) {
        let named = row.container.as_str();
        let is_id = |id: &str| id == named || named.len() >= SHORT_ID && id.starts_with(named);
        let of_id = by_id.range(named..).take_while(|(id, _)| is_id(id));
        let places = of_id
            .map(|(_, places)| places)
            .chain(by_name.get(named))
            .flatten();
        let places = places.filter(|(line, _)| {
            row.line
                .as_ref()
                .is_none_or(|name| *name == statement.lines[*line].name)
        });
        // Of two runs that fit equally well, take the one with fewer rows so far.
        let ranked = places.filter_map(|&(line, run)| {
            Some((
                misfit(row, &parts[line][run])?,
                assigned[line][run].len(),
                line,
                run,
            ))
        });
        match ranked.min() {
            Some((_, _, line, run)) => assigned[line][run].push(row),
            None => invented.push(row),
        }
    }
    (assigned, invented)
}

/// How badly a row fits a run. The fields are compared in their order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Misfit {
    /// The row's start differs from the run's, and a time zone does not explain the difference.
    has_other_time: bool,
    has_other_price: bool,
    /// Between the two starts, nanoseconds.
    distance: u64,
}

/// `None` if the row cannot be about the run.
fn misfit(row: &BilledRow, part: &RunPart) -> Option<Misfit> {
    // A gap may hide a run, but the tariff bills nothing for it.
    if part.run.is_none() && part.exact == whole(0) {
        return None;
    }
    // A run that began before the bill's period may be billed from its own start on.
    let times = [part.time, part.run.as_ref().map(|run| run.time)];
    let each = times.into_iter().flatten().filter_map(|time| {
        let billed = row.time?;
        Some((!is_same_time(billed, time), billed.from.abs_diff(time.from)))
    });
    let (has_other_time, distance) = each.min().unwrap_or((true, DAY.unsigned_abs()));
    // Time zones differ by less than a day.
    (distance <= DAY.unsigned_abs()).then(|| Misfit {
        has_other_time,
        has_other_price: row.price.as_ref().is_some_and(|price| *price != part.price),
        distance,
    })
}

fn is_same_time(billed: Interval, run: Interval) -> bool {
    let (grain, quarter) = (grain(billed).unsigned_abs(), QUARTER.unsigned_abs());
    let distance = billed.from.abs_diff(run.from);
    let off_zone = (distance % quarter).min(quarter - distance % quarter);
    distance < grain || off_zone < grain && billed.length().abs_diff(run.length()) < grain
}
