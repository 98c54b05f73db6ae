//! Finds the run that each row of a bill is about.

use super::{BilledRow, QUARTER, SECOND, grain};
use crate::lines::RunPart;
use crate::money::whole;
use crate::statement::Statement;
use e2l_reader::{DAY, Interval, SHORT_ID};
use std::collections::{BTreeMap, BTreeSet};

/// For each line of a statement, and each of its runs, the rows that bill it.
type Assigned<'a> = Vec<Vec<Vec<&'a BilledRow>>>;

/// Assigns the rows that name a container. Also returns those for which the ledger has no run.
pub fn assign<'a>(
    statement: &Statement,
    parts: &[Vec<RunPart>],
    bill: &'a [BilledRow],
) -> (Assigned<'a>, Vec<&'a BilledRow>) {
    let mut lines = Vec::from_iter(parts.iter().map(|runs| LineIndex::of(runs)));
    let mut assigned: Assigned<'a> = parts.iter().map(|runs| vec![Vec::new(); runs.len()]).collect();
    let mut invented = Vec::new();
    for row in bill.iter().filter(|row| !row.container.is_empty()) {
        let each = lines.iter_mut().zip(&statement.lines).enumerate();
        let meant = each.filter(|(_, (_, line))| row.line.as_ref().is_none_or(|name| *name == line.name));
        let ranked = meant.filter_map(|(line, (index, _))| {
            let each = index.named(&row.container);
            let (rank, run) = each
                .filter_map(|runs| runs.best(row, &parts[line], &assigned[line]))
                .min()?;
            Some((rank, line, run))
        });
        match ranked.min() {
            Some((_, line, run)) => assigned[line][run].push(row),
            None => invented.push(row),
        }
    }
    (assigned, invented)
}

/// The runs of one line.
#[derive(Default)]
struct LineIndex<'a> {
    by_id: BTreeMap<&'a str, Runs>,
    by_name: BTreeMap<&'a str, Runs>,
}

impl<'a> LineIndex<'a> {
    fn of(parts: &'a [RunPart]) -> Self {
        let mut index = Self::default();
        // A gap may hide a run, but the tariff may bill nothing for it.
        let billable = parts
            .iter()
            .enumerate()
            .filter(|(_, part)| part.run.is_some() || part.exact != whole(0));
        for (run, part) in billable {
            index.by_id.entry(&part.container).or_default().add(run, part);
            index.by_name.entry(&part.name).or_default().add(run, part);
        }
        index
    }

    /// The runs of the containers with this id or name.
    fn named(&mut self, text: &'a str) -> impl Iterator<Item = &mut Runs> {
        let is_id = move |id: &str| id == text || text.len() >= SHORT_ID && id.starts_with(text);
        let of_id = self.by_id.range_mut(text..).take_while(move |(id, _)| is_id(id));
        of_id.map(|(_, runs)| runs).chain(self.by_name.get_mut(text))
    }
}

/// The runs of one container or name, as indexes into their line. A container in a crash loop has 43,000 runs a month.
#[derive(Default)]
struct Runs {
    /// Pairs of start and run. A run that a gap may hide has no start.
    by_start: BTreeSet<(Option<i64>, usize)>,
    /// Pairs of row count and run. A count may be too low: `with_fewest_rows` updates it.
    by_rows: BTreeSet<(usize, usize)>,
}

impl Runs {
    fn add(&mut self, run: usize, part: &RunPart) {
        self.by_start
            .extend(times_of(part).map(|time| (Some(time.from), run)));
        self.by_start.extend(part.run.is_none().then_some((None, run)));
        self.by_rows.insert((0, run));
    }

    /// Returns the rank and index of the run that fits a row best. In a tie, the run with fewer rows wins.
    fn best(
        &mut self,
        row: &BilledRow,
        parts: &[RunPart],
        assigned: &[Vec<&BilledRow>],
    ) -> Option<((Misfit, usize), usize)> {
        let ranked = |run: usize| Some(((misfit(row, &parts[run])?, assigned[run].len()), run));
        let Some(Interval { from, .. }) = row.time else {
            return ranked(self.with_fewest_rows(assigned)?);
        };
        let between = |first, last| {
            let runs = self.by_start.range((first, 0)..=(last, usize::MAX));
            runs.filter_map(|(_, run)| ranked(*run)).min()
        };
        let within = |distance| {
            between(
                Some(from.saturating_sub(distance)),
                Some(from.saturating_add(distance)),
            )
        };
        // All runs of a line have one price, so no run further away fits better.
        let exact = within(SECOND)
            .filter(|((misfit, _), _)| !misfit.has_other_time && misfit.distance <= SECOND.unsigned_abs());
        exact.or_else(|| within(DAY).into_iter().chain(between(None, None)).min())
    }

    fn with_fewest_rows(&mut self, assigned: &[Vec<&BilledRow>]) -> Option<usize> {
        loop {
            let (rows, run) = self.by_rows.pop_first()?;
            self.by_rows.insert((assigned[run].len(), run));
            if rows == assigned[run].len() {
                return Some(run);
            }
        }
    }
}

/// The times that a row may name. A run that began before the bill's period may be billed from its own start on.
fn times_of(part: &RunPart) -> impl Iterator<Item = Interval> {
    part.time.into_iter().chain(part.run.as_ref().map(|run| run.time))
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
    let each = times_of(part).filter_map(|time| {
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
