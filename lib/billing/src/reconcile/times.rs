//! Checks that rows bill no more for a time than the ledger has in it. Together with equal sums, that leaves no room for
//! two mistakes that cancel out.
//!
//! These are bounds with a tolerance, so floating point is exact enough.

use super::amounts::sum;
use super::row::BilledRow;
use crate::money::{Exact, number};
use crate::pricing::lines::run_parts::RunPart;
use crate::statement::Line;
use billing_terms::Unit;
use e2l_usage::Interval;

/// How far a row's times may be off, in nanoseconds. Spreadsheets drop the seconds.
const MINUTE: i64 = 60_000_000_000;

/// An amount that a bill may charge, and when.
pub struct Billable {
    amount: f64,
    /// `None` if it may be charged at any time.
    time: Option<Interval>,
    /// Whether it is spread evenly over `time`. Otherwise any part of that may have all of it.
    is_even: bool,
}

impl Billable {
    pub fn at_any_time(amount: &Exact) -> Self {
        Self {
            amount: approximately(amount),
            time: None,
            is_even: false,
        }
    }

    /// Returns the most that a run may cost at the highest `price` of its line: by its length, and once.
    pub fn of_run(run: &RunPart, line: &Line, price: &Exact) -> impl Iterator<Item = Self> + use<> {
        let (price, length) = (approximately(price), run.time.map_or(0, Interval::length));
        let amount = approximately(&run.exact) * price;
        let unpaused = length.saturating_sub(run.paused) as f64;
        // What a nanosecond costs at most, if that is known.
        let rate = match line.per {
            _ if length == 0 => None,
            Unit::Second => Some(price / 1e9),
            Unit::Hour => Some(price / 3600e9),
            _ => (run.limits.len() <= 1 && !run.is_capped && unpaused > 0.0).then(|| amount / unpaused),
        };
        let (even, once) = rate.map_or((0.0, amount), |rate| {
            let rounded_up = f64::from(line.step_seconds.unwrap_or(0)) * 1e9 + run.minimum as f64;
            let even = rate * length as f64;
            (even, (rate * rounded_up).min(amount).max(amount - even))
        });
        let time = run.time.or(run.run.as_ref().map(|run| run.time));
        let both = [(even, true), (once, false)]
            .into_iter()
            .filter(|(amount, _)| *amount > 0.0);
        both.map(move |(amount, is_even)| Self {
            amount,
            time,
            is_even,
        })
    }
}

fn approximately(number: &Exact) -> f64 {
    let [above, below] =
        [number.numer(), number.denom()].map(|part| part.to_string().parse().unwrap_or(f64::NAN));
    above / below
}

/// Returns whether the lesser part of a time, and of the period, is common to both.
pub fn is_marginal(time: Interval, period: Interval) -> bool {
    time.common(period).map_or(0, Interval::length) < time.length().min(period.length()) / 2
}

/// Returns whether a row is for another period. A container's row may have the times of a whole run, of which it bills a part.
pub fn is_outside(row: &BilledRow, period: Interval) -> bool {
    row.time.is_some_and(|time| match time.length() {
        0 => time.from < period.from || time.from > period.to,
        _ => time.common(period).is_none() || row.container.is_empty() && is_marginal(time, period),
    })
}

/// Rows whose times overlap, and that bill more than the ledger has in that time.
pub struct Excess<'a> {
    pub rows: Vec<&'a BilledRow>,
    pub amount: Exact,
    /// Whether the ledger has nothing at all in that time.
    pub is_unrecorded: bool,
}

/// Finds the excesses among rows. A line's rounding may have raised each of its rows by the factor `rounding`.
pub fn excesses<'a>(
    rows: &[&'a BilledRow],
    billable: &[Billable],
    period: Interval,
    rounding: &Exact,
) -> Vec<Excess<'a>> {
    let timed = rows
        .iter()
        .filter_map(|row| Some((row.time.filter(|time| time.length() > 0)?, *row)));
    let mut timed = Vec::from_iter(timed);
    if timed.is_empty() {
        return Vec::new();
    }
    timed.sort_by_key(|(time, _)| time.from);
    let mut groups: Vec<(Interval, Vec<&BilledRow>)> = Vec::new();
    for (time, row) in timed {
        match groups.last_mut().filter(|(before, _)| time.from < before.to) {
            Some((before, rows)) => {
                before.to = before.to.max(time.to);
                rows.push(row);
            }
            None => groups.push((time, vec![row])),
        }
    }
    let begun = Curve::of(billable, |one, time| {
        if one.is_even {
            time
        } else {
            Interval::new(time.from, time.from)
        }
    });
    let ended = Curve::of(billable, |one, time| {
        if one.is_even {
            time
        } else {
            Interval::new(time.to, time.to)
        }
    });
    let spread = Curve::of(billable, |_, time| time);
    let timeless: f64 = billable
        .iter()
        .filter(|one| one.time.is_none())
        .map(|one| one.amount)
        .sum();
    let noise = billable.iter().map(|one| one.amount).sum::<f64>() * 1e-9;
    let excesses = groups.into_iter().filter_map(|(time, rows)| {
        let (begun, ended) = if is_marginal(time, period) {
            (&spread, &spread)
        } else {
            (&begun, &ended)
        };
        let most = |slack: i64| {
            timeless + begun.at(time.to.saturating_add(slack)) - ended.at(time.from.saturating_sub(slack))
        };
        let billed = sum(&rows);
        (approximately(&(&billed / rounding)) > most(MINUTE) + noise).then(|| Excess {
            amount: billed - number(&format!("{:.6}", most(0))),
            is_unrecorded: most(MINUTE) <= noise,
            rows,
        })
    });
    excesses.collect()
}

/// A sum that grows over time: its corners, each with the sum there and the slope after it.
struct Curve(Vec<(i64, f64, f64)>);

impl Curve {
    /// Adds up amounts, each spread over the time that `during` gives it.
    fn of(billable: &[Billable], during: impl Fn(&Billable, Interval) -> Interval) -> Self {
        let mut changes = Vec::new();
        for (one, time) in billable
            .iter()
            .filter_map(|one| Some((one, during(one, one.time?))))
        {
            // The slope of a short time would be too steep to cancel out exactly.
            if time.length() < MINUTE.unsigned_abs() {
                changes.push((time.from, one.amount, 0.0));
            } else {
                let slope = one.amount / time.length() as f64;
                changes.extend([(time.from, 0.0, slope), (time.to, 0.0, -slope)]);
            }
        }
        changes.sort_by_key(|(time, ..)| *time);
        let mut curve = Self(Vec::with_capacity(changes.len()));
        for (time, step, bend) in changes {
            let slope = curve.0.last().map_or(0.0, |(.., slope)| *slope);
            curve.0.push((time, curve.at(time) + step, slope + bend));
        }
        curve
    }

    fn at(&self, time: i64) -> f64 {
        let before = &self.0[..self.0.partition_point(|(corner, ..)| *corner <= time)];
        before.last().map_or(0.0, |(corner, sum, slope)| {
            sum + slope * time.abs_diff(*corner) as f64
        })
    }
}
