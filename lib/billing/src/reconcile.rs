//! Compares what somebody else's system has billed with what the ledger gives, run by run.

mod matching;
mod row;

pub use row::BilledRow;

use crate::lines::RunPart;
use crate::money::{Exact, exact, parse, round, shortened, whole};
use crate::statement::Statement;
use billing_terms::Rounding;
use e2l_reader::{EventRef, Interval};

/// Nanoseconds of a second, a quarter of an hour, and an hour.
const SECOND: i64 = 1_000_000_000;
const QUARTER: i64 = 900 * SECOND;
const HOUR: i64 = 4 * QUARTER;

/// What a bill has otherwise than the ledger.
#[derive(Debug, Clone, PartialEq)]
pub struct Difference {
    /// What it is.
    pub what: What,
    /// Rows of the bill, from 1 on; none for what is missing.
    pub rows: Vec<u64>,
    /// The container; empty where it is not about one.
    pub container: String,
    /// The events that show the true run; empty where the ledger has no such run.
    pub events: Vec<EventRef>,
    /// The line of the statement.
    pub line: String,
    /// For people.
    pub explained: String,
    /// How much too much is billed; below zero for too little.
    pub amount: Exact,
}

/// Kinds of differences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum What {
    /// A run that is not billed, or a credit that is not given.
    Missing,
    /// A run that never was.
    Invented,
    /// A run that is billed again.
    Doubled,
    /// More than the run comes to.
    Longer,
    /// Less.
    Shorter,
    /// Its pause is billed like other time.
    Pause,
    /// Time before or after what the bill is for.
    Outside,
    /// Its times are those of another time zone.
    TimeZone,
    /// An hour too much or too little on a day on which clocks were changed.
    ClockChange,
    /// Another price.
    Price,
    /// An amount that is not the row's own quantity times its price.
    Amount,
    /// Amounts were rounded for each run.
    Rounding,
    /// What has become known of earlier bills is left out.
    Correction,
    /// An amount that belongs to no run, and that the statement does not have.
    Extra,
}

impl What {
    /// One word for programs.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Missing => "missing",
            Self::Invented => "invented",
            Self::Doubled => "doubled",
            Self::Longer => "longer",
            Self::Shorter => "shorter",
            Self::Pause => "pause",
            Self::Outside => "outside",
            Self::TimeZone => "time-zone",
            Self::ClockChange => "clock-change",
            Self::Price => "price",
            Self::Amount => "amount",
            Self::Rounding => "rounding",
            Self::Correction => "correction",
            Self::Extra => "extra",
        }
    }
}

/// All differences between a bill and a statement. `parts` are the runs behind each line of the statement.
pub fn reconcile(statement: &Statement, parts: &[Vec<RunPart>], bill: &[BilledRow]) -> Vec<Difference> {
    let mut found = Vec::new();
    let (billed, invented) = matching::assign(statement, parts, bill);
    found.extend(invented.into_iter().map(|row| Difference {
        what: What::Invented,
        rows: vec![row.row],
        container: row.container.clone(),
        events: Vec::new(),
        line: row.line.clone().unwrap_or_default(),
        explained: no_run(statement, row),
        amount: row.amount.clone(),
    }));
    for ((line, runs), billed) in statement.lines.iter().zip(parts).zip(&billed) {
        let (mut rounded, decimals) = (whole(0), decimals_of(&line.amount));
        for (part, rows) in runs.iter().zip(billed) {
            let about = |what, rows: Vec<u64>, explained: String, amount| Difference {
                what,
                rows,
                container: part.container.clone(),
                events: part.events.clone(),
                line: line.name.clone(),
                explained,
                amount,
            };
            let due = &part.exact * &part.price;
            let Some((row, again)) = rows.split_first() else {
                // A run that may have been none at all comes to nothing.
                if due != whole(0) {
                    let what = "the run is not billed".to_owned();
                    found.push(about(What::Missing, Vec::new(), what, -due));
                }
                continue;
            };
            for row in again {
                let what = "the run is billed again".to_owned();
                found.push(about(What::Doubled, vec![row.row], what, row.amount.clone()));
            }
            let mut more = &row.amount - &due;
            // Another price and another length are two differences.
            let price = wrong_price(part, row);
            let other = compare(part, row);
            if let Some((what, explained, by)) = price {
                let by = if other.is_some() { by } else { more.clone() };
                more -= &by;
                found.push(about(what, vec![row.row], explained, by));
            } else if other.is_none() {
                match wrong_amount(part, row, decimals) {
                    Ok(by) => rounded += by,
                    Err(explained) => {
                        found.push(about(What::Amount, vec![row.row], explained, more.clone()));
                    }
                }
            }
            found.extend(other.map(|(what, explained)| about(what, vec![row.row], explained, more)));
        }
        // The statement rounds a line once. What comes to the same amount is no difference.
        let due = number(&line.amount);
        let sum = number(&line.exact) + &rounded;
        let rounding = runs.first().map_or(Rounding::HalfUp, |part| part.rounding);
        if round(&sum, decimals, rounding) != due {
            found.push(Difference {
                what: What::Rounding,
                rows: Vec::new(),
                container: String::new(),
                events: Vec::new(),
                line: line.name.clone(),
                explained: "amounts were rounded for each run, and not once at the end of the line"
                    .to_owned(),
                amount: rounded,
            });
        }
    }
    found.extend(others(statement, bill));
    // What is missing comes last.
    found.sort_by_key(|one| {
        (
            one.rows.is_empty(),
            one.rows.clone(),
            one.what,
            one.container.clone(),
        )
    });
    found
}

/// Why no run is found for a row.
fn no_run(statement: &Statement, row: &BilledRow) -> String {
    let mut names: Vec<&str> = statement.lines.iter().map(|line| line.name.as_str()).collect();
    names.dedup();
    match &row.line {
        Some(line) if !names.contains(&line.as_str()) => {
            format!("the tariff has no line `{line}`, only {}", names.join(", "))
        }
        _ => "the ledger has no such run".to_owned(),
    }
}

/// The price that a row has instead of the tariff's, and what that comes to.
fn wrong_price(part: &RunPart, row: &BilledRow) -> Option<(What, String, Exact)> {
    let price = row.price.as_ref().filter(|price| **price != part.price)?;
    let explained = format!("the price is {}, and not {}", exact(&part.price), exact(price));
    let quantity = row.quantity.as_ref().unwrap_or(&part.exact);
    Some((What::Price, explained, quantity * (price - &part.price)))
}

/// The precision in which a row writes its start and end, nanoseconds. It excuses the two moments, never the billed quantity.
fn grain(time: Interval) -> i64 {
    let is_multiple = |grain: &i64| time.from % grain == 0 && time.to % grain == 0;
    [SECOND, SECOND / 1000, SECOND / 1_000_000]
        .into_iter()
        .find(is_multiple)
        .unwrap_or(1)
}

/// How much more a row has than its run comes to. The true quantity, written with six decimals or more, is no difference.
fn more(part: &RunPart, row: &BilledRow) -> Exact {
    let Some(quantity) = &row.quantity else {
        return whole(0);
    };
    let more = quantity - &part.exact;
    let last = Exact::new(1.into(), 1_000_000.into());
    let is_shortened = || {
        (6..=18).any(|decimals| {
            round(quantity, decimals, Rounding::Down) == *quantity
                && round(&part.exact, decimals, Rounding::Down) != part.exact
        })
    };
    if more < last && more > -last && is_shortened() {
        whole(0)
    } else {
        more
    }
}

/// In what a row differs from its run besides the price, if it does.
fn compare(part: &RunPart, row: &BilledRow) -> Option<(What, String)> {
    let more = more(part, row);
    let Some((billed, time)) = row.time.zip(part.time) else {
        return (more != whole(0)).then(|| units(part, &more));
    };
    let grain = grain(billed);
    let apart = |billed: i64, true_one: i64| {
        let apart = billed.saturating_sub(true_one).clamp(i64::MIN / 4, i64::MAX / 4);
        if apart.abs() < grain { 0 } else { apart }
    };
    let (begins, ends) = (apart(billed.from, time.from), apart(billed.to, time.to));
    let longer = ends - begins;
    let is_shifted = (longer.abs() < grain) && begins != 0;
    let quarters = (begins + QUARTER / 2).div_euclid(QUARTER);
    if is_shifted && quarters != 0 && (begins - quarters * QUARTER).abs() < grain {
        let off = match hours(quarters * QUARTER).as_str() {
            "1" => "1 hour".to_owned(),
            hours => format!("{hours} hours"),
        };
        let explained = format!("its times are {off} off: another time zone");
        return Some((What::TimeZone, explained));
    }
    if more == whole(0) {
        return (begins != 0 || ends != 0).then(|| differing(longer));
    }
    let is_cut = part.run.as_ref().is_some_and(|run| run.time != time);
    if is_cut && (begins < 0 || ends > 0) {
        return Some((
            What::Outside,
            "time outside of what this bill is for is billed, too".to_owned(),
        ));
    }
    if (longer.abs() - HOUR).abs() < grain {
        return Some((
            What::ClockChange,
            "it is off by exactly one hour: clocks were changed".to_owned(),
        ));
    }
    if longer.abs() < grain && more > whole(0) && part.paused > 0 {
        return Some((What::Pause, "its pause is billed like other time".to_owned()));
    }
    Some(if longer == 0 {
        units(part, &more)
    } else {
        differing(longer)
    })
}

/// What rounding has added to a row's amount.
///
/// # Errors
/// It is more than rounding: the amount is not what the row itself says, or, if that says nothing, what the run comes to.
fn wrong_amount(part: &RunPart, row: &BilledRow, decimals: u8) -> Result<Exact, String> {
    let quantity = row.quantity.as_ref().unwrap_or(&part.exact);
    let due = quantity * row.price.as_ref().unwrap_or(&part.price);
    let unit = Exact::new(1.into(), 10.into()).pow(decimals.into());
    let off = &row.amount - &due;
    if off > unit || off < -unit {
        return Err(format!("quantity times price is {}", shortened(&exact(&due), 6)));
    }
    Ok(off)
}

fn decimals_of(amount: &str) -> u8 {
    let fraction = amount.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    u8::try_from(fraction).unwrap_or_default()
}

fn units(part: &RunPart, more: &Exact) -> (What, String) {
    let what = if *more > whole(0) {
        What::Longer
    } else {
        What::Shorter
    };
    let [billed, due] = [&(&part.exact + more), &part.exact].map(|quantity| shortened(&exact(quantity), 9));
    (
        what,
        format!("its quantity is {billed}, and the ledger gives {due}"),
    )
}

fn number(text: &str) -> Exact {
    parse(text)
        .or_else(|| text.parse().ok())
        .unwrap_or_else(|| whole(0))
}

fn differing(longer: i64) -> (What, String) {
    let seconds = exact(&(whole(longer.abs()) / whole(SECOND)));
    match longer < 0 {
        true => (What::Shorter, format!("{seconds} s too short")),
        false => (What::Longer, format!("{seconds} s too long")),
    }
}

fn hours(nano: i64) -> String {
    exact(&(whole(nano) / whole(HOUR)))
}

/// Amounts that belong to no run: the corrections that the bill lacks, and what it has that the statement has not.
fn others(statement: &Statement, bill: &[BilledRow]) -> Vec<Difference> {
    let mut given: Vec<&BilledRow> = bill.iter().filter(|row| row.container.is_empty()).collect();
    let mut take = |amount: &Exact| {
        let place = given.iter().position(|row| row.amount == *amount);
        place.map(|place| given.remove(place)).is_some()
    };
    let mut found = Vec::new();
    for one in &statement.corrections {
        let amount = number(&one.amount);
        if !take(&amount) {
            found.push(Difference {
                what: What::Correction,
                rows: Vec::new(),
                container: String::new(),
                events: Vec::new(),
                line: one.name.clone(),
                explained: format!(
                    "the correction of statement {}, line {} is missing",
                    one.statement, one.line
                ),
                amount: -amount,
            });
        }
    }
    for extra in &statement.extras {
        // A bill may leave out a tax, but not a credit that its issuer has signed.
        let amount = number(&extra.amount);
        if !take(&amount) && amount < whole(0) {
            found.push(Difference {
                what: What::Missing,
                rows: Vec::new(),
                container: String::new(),
                events: Vec::new(),
                line: extra.text.clone(),
                explained: "the statement's credit is missing".to_owned(),
                amount: -amount,
            });
        }
    }
    found.extend(given.into_iter().map(|row| Difference {
        what: What::Extra,
        rows: vec![row.row],
        container: String::new(),
        events: Vec::new(),
        line: row.line.clone().unwrap_or_default(),
        explained: "it belongs to no run, and the statement does not have it".to_owned(),
        amount: row.amount.clone(),
    }));
    found
}
