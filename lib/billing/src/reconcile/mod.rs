//! Compares another system's bill with a statement.
//!
//! Such a bill may split a run into any number of rows. So the rows of each container and line are added up,
//! and the sums are compared. Deviations within the bill's [`Precision`] count as rounding, and are reported
//! as one sum.

mod accounts;
mod row;

pub use row::{Bill, BilledRow, Precision};

use crate::money::{Exact, exact, number, round, shortened, whole};
use crate::pricing::lines::run_parts::RunPart;
use crate::statement::Statement;
use accounts::{Account, Charge};
use billing_terms::Rounding;
use e2l_usage::{DAY, EventRef, Interval};

/// Maximum number of events that a [`Difference`] lists.
const EVENTS: usize = 8;

/// The result of comparing another system's bill with a statement.
#[derive(Debug, Clone, PartialEq)]
pub struct Comparison {
    /// The differences, ordered by their first row in the bill. Those about missing rows come last.
    pub differences: Vec<Difference>,
    /// How much the bill's rounding adds to the statement's amounts.
    pub rounding: Exact,
    /// The names of the statement's taxes that the bill lacks. A missing tax is not a [`Difference`], because
    /// a bill may show net amounts.
    pub missing_taxes: Vec<String>,
}

/// One way in which another system's bill differs from the statement.
#[derive(Debug, Clone, PartialEq)]
pub struct Difference {
    /// The kind of difference.
    pub what: DifferenceKind,
    /// The numbers of the bill's rows that are concerned, from 1. Empty if the difference is a missing row.
    pub rows: Vec<u64>,
    /// The container's id or name; empty if the difference is not about a single container.
    pub container: String,
    /// The first events of the container's recorded runs.
    pub events: Vec<EventRef>,
    /// The name of the statement's line; empty if the bill names none.
    pub line: String,
    /// An explanation for people.
    pub explained: String,
    /// The overcharged amount; negative if the bill charges too little.
    pub amount: Exact,
}

/// The kind of a [`Difference`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DifferenceKind {
    /// Usage that is not billed, or a credit that is not given.
    Missing,
    /// A container or line that the statement does not have.
    Invented,
    /// The same time is billed again.
    Doubled,
    /// The bill has a higher quantity than the ledger.
    Longer,
    /// The bill has a lower quantity than the ledger.
    Shorter,
    /// The bill charges for time before or after the statement's period.
    Outside,
    /// The bill has a different unit price than the tariff.
    Price,
    /// An amount that does not follow from quantity and price.
    Amount,
    /// The bill omits a correction of an earlier statement.
    Correction,
    /// An amount that belongs to no container, and that the statement does not have.
    Extra,
}

impl DifferenceKind {
    /// Returns the kind's name in machine-readable output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Missing => "missing",
            Self::Invented => "invented",
            Self::Doubled => "doubled",
            Self::Longer => "longer",
            Self::Shorter => "shorter",
            Self::Outside => "outside",
            Self::Price => "price",
            Self::Amount => "amount",
            Self::Correction => "correction",
            Self::Extra => "extra",
        }
    }
}

impl Difference {
    /// Creates a difference whose amount is the sum of `rows`.
    fn of_rows(what: DifferenceKind, rows: &[&BilledRow], explained: &str) -> Self {
        let common = |text: fn(&BilledRow) -> &str| {
            let first = rows.first().map_or("", |row| text(row));
            if rows.iter().all(|row| text(row) == first) {
                first.to_owned()
            } else {
                String::new()
            }
        };
        Self {
            what,
            rows: rows.iter().map(|row| row.row).collect(),
            container: common(|row| &row.container),
            events: Vec::new(),
            line: common(|row| row.line.as_deref().unwrap_or_default()),
            explained: explained.to_owned(),
            amount: rows.iter().map(|row| &row.amount).sum(),
        }
    }
}

/// Compares a bill with a statement. `parts` are the runs behind each line of the statement.
pub fn reconcile(statement: &Statement, parts: &[Vec<RunPart>], bill: &Bill) -> Comparison {
    // Allow a day on each side, because the bill's times may be in another time zone.
    let period = statement
        .time()
        .map(|time| Interval::new(time.from.saturating_sub(DAY), time.to.saturating_add(DAY)));
    let is_outside = |row: &&BilledRow| {
        row.time
            .zip(period)
            .is_some_and(|(time, period)| time.to < period.from || time.from > period.to)
    };
    let (outside, rows): (Vec<_>, Vec<_>) =
        without_sums(statement, bill).partition(|row| !row.container.is_empty() && is_outside(row));
    // The bill's apparent precision can mislead: spreadsheets drop trailing zeros, and floating point adds
    // spurious digits. So clamp the number of decimals from below and above.
    let decimals = statement
        .total
        .split_once('.')
        .map_or(0, |(_, fraction)| fraction.len());
    let precision = Precision {
        amount: bill
            .precision
            .amount
            .max(decimals.try_into().unwrap_or(0))
            .min(Precision::EXACT.amount),
        quantity: bill.precision.quantity.min(Precision::EXACT.quantity),
        ..bill.precision
    };
    let (charges, invented, mut others) = accounts::assign(statement, parts, rows);
    let mut differences = Vec::new();
    differences.extend((!outside.is_empty()).then(|| {
        Difference::of_rows(
            DifferenceKind::Outside,
            &outside,
            "it is for another time than the statement",
        )
    }));
    differences.extend(
        invented
            .iter()
            .map(|(why, rows)| Difference::of_rows(DifferenceKind::Invented, rows, why)),
    );
    let mut rounding = whole(0);
    for charge in &charges {
        rounding += compare(charge, precision, &mut others, &mut differences);
    }
    let tolerance = last_digit(precision.amount) + distance(&rounding);
    let missing_taxes = compare_taxes(statement, &mut others, &tolerance, &mut differences);
    differences.extend(compare_others(statement, others));
    differences.sort_by_cached_key(|one| {
        (
            one.rows.is_empty(),
            one.rows.first().copied(),
            one.what,
            one.container.clone(),
        )
    });
    Comparison {
        differences,
        rounding,
        missing_taxes,
    }
}

/// Returns a bill's rows without its total rows. A total row names no container and no line, and equals the
/// sum of two or more rows above it.
fn without_sums<'a>(statement: &'a Statement, bill: &'a Bill) -> impl Iterator<Item = &'a BilledRow> {
    let (mut sum, mut count) = (whole(0), 0);
    bill.rows.iter().filter(move |row| {
        let is_line = || {
            statement
                .lines
                .iter()
                .any(|line| Some(&line.name) == row.line.as_ref())
        };
        let is_sum = count > 1
            && row.container.is_empty()
            && row.quantity.is_none()
            && row.amount == sum
            && !is_line();
        if !is_sum {
            sum += &row.amount;
            count += 1;
        }
        !is_sum
    })
}

/// Removes the tax rows from `rows`, matching them by amount or by name. Returns the names of the taxes
/// without a row.
///
/// A tax may differ by less than `tolerance`, because rounding changes the net sum.
fn compare_taxes(
    statement: &Statement,
    rows: &mut Vec<&BilledRow>,
    tolerance: &Exact,
    differences: &mut Vec<Difference>,
) -> Vec<String> {
    let mut missing = Vec::new();
    for tax in statement
        .taxes
        .iter()
        .filter(|tax| number(&tax.amount) != whole(0))
    {
        if take(rows, &number(&tax.amount), tolerance) {
            continue;
        }
        match rows
            .iter()
            .position(|row| row.line.as_ref().is_some_and(|line| line.contains(&tax.name)))
        {
            None => missing.push(tax.name.clone()),
            Some(place) => {
                let mut found = Difference::of_rows(
                    DifferenceKind::Amount,
                    &[rows.remove(place)],
                    &format!("the statement has {}", tax.amount),
                );
                found.amount -= number(&tax.amount);
                differences.push(found);
            }
        }
    }
    missing
}

/// Compares the bill's rows for one line with the statement, and adds the differences. Returns the amount
/// that the bill's rounding has added.
fn compare(
    charge: &Charge<'_>,
    precision: Precision,
    others: &mut Vec<&BilledRow>,
    differences: &mut Vec<Difference>,
) -> Exact {
    let rows = || {
        charge
            .accounts
            .iter()
            .flat_map(|account| &account.rows)
            .chain(&charge.general)
    };
    // With free units or tiers, a bill may list only the units that are not free. So accept such a line if
    // its sum is right.
    if charge.has_tiers
        && distance(&(rows().map(|row| &row.amount).sum::<Exact>() - &charge.exact))
            < last_digit(precision.amount)
    {
        return whole(0);
    }
    let (mut rounded, mut allowed) = (whole(0), whole(0));
    for account in &charge.accounts {
        // A monthly fee is matched by its amount, whatever its row is called.
        if account.rows.is_empty()
            && account.runs.is_empty()
            && take(others, &charge.amount, &last_digit(precision.amount))
        {
            return whole(0);
        }
        let mut check = Check {
            charge,
            account,
            precision,
            differences,
        };
        let (rest, tolerance) = check.explain();
        if charge.has_tiers || distance(&rest) < tolerance {
            rounded += rest;
            allowed += tolerance;
        } else {
            let explained = format!("the ledger gives {}", shown(&account.due));
            check.note(DifferenceKind::Amount, &account.rows, explained, rest);
        }
    }
    // A line with tiers can only be checked as a whole. A row without a container may credit the free units.
    rounded += charge.general.iter().map(|row| &row.amount).sum::<Exact>();
    allowed += last_digit(precision.amount) * whole(charge.general.len());
    if rounded != whole(0) && distance(&rounded) >= allowed {
        let explained = format!(
            "with its free units and tiers the line comes to {}",
            shown(&charge.amount)
        );
        differences.push(Difference {
            amount: rounded,
            ..Difference::of_rows(
                DifferenceKind::Amount,
                &Vec::from_iter(rows().copied()),
                &explained,
            )
        });
        return whole(0);
    }
    round(&(&charge.exact + rounded), charge.decimals, Rounding::HalfUp)
        - round(&charge.exact, charge.decimals, Rounding::HalfUp)
}

/// The state for comparing the billed rows of one [`Account`] with its recorded runs.
struct Check<'a> {
    charge: &'a Charge<'a>,
    account: &'a Account<'a>,
    precision: Precision,
    differences: &'a mut Vec<Difference>,
}

impl Check<'_> {
    /// Records the account's differences of known kinds. Returns the overcharge that remains unexplained, and
    /// the tolerance below which it counts as rounding.
    fn explain(&mut self) -> (Exact, Exact) {
        let (account, digit) = (self.account, last_digit(self.precision.amount));
        let mut rest = account.rows.iter().map(|row| &row.amount).sum::<Exact>() - &account.due;
        let is_paid = distance(&rest) < digit;
        // If the amount is right, it does not matter which units the bill uses, or how it splits the amount
        // into rows.
        if is_paid && !self.charge.has_tiers {
            return (rest, digit);
        }
        if account.rows.is_empty() {
            if !is_paid {
                self.note(DifferenceKind::Missing, &[], "it is not billed".to_owned(), rest);
            }
            return (whole(0), digit);
        }
        let (again, rows) = doubled(&account.rows, account.containers);
        // Look for duplicates only if all rows belong to one line. If the bill names no lines, rows of
        // different lines may rightly cover the same time.
        let rows = if self.charge.unit.is_some() && !again.is_empty() && self.is_too_much() {
            let amount: Exact = again.iter().map(|row| &row.amount).sum();
            rest -= self.note(
                DifferenceKind::Doubled,
                &again,
                "this time is billed in another row too".to_owned(),
                amount,
            );
            rows
        } else {
            account.rows.clone()
        };
        let count = whole(self.needed(&rows));
        let Some(quantity) = self.billed_quantity(&rows) else {
            return (
                rest,
                &digit * (count + whole(1)) / whole(2) + self.seconds(|part| part.price.clone()),
            );
        };
        rest -= self.check_prices(&rows) + self.check_amounts(&rows);
        let (more, tolerance) = (
            quantity - &account.quantity,
            self.quantity_digit() * whole(self.rounded(&rows)) + self.seconds(|_| whole(1)),
        );
        if more != whole(0) && distance(&more) >= tolerance {
            let what = if more > whole(0) {
                DifferenceKind::Longer
            } else {
                DifferenceKind::Shorter
            };
            let explained = format!(
                "its quantity is {}, and the ledger gives {}",
                shown(&(&account.quantity + &more)),
                shown(&account.quantity)
            );
            rest -= self.note(what, &rows, explained, more * self.price());
        }
        (rest, digit * count + tolerance * self.price())
    }

    /// Returns how many of `rows` are plausibly needed to bill the recorded run time. Each counted row widens
    /// the rounding tolerance, so surplus rows must not count.
    fn needed(&self, rows: &[&BilledRow]) -> usize {
        let ran: u64 = self
            .account
            .runs
            .iter()
            .filter_map(|part| part.time)
            .map(Interval::length)
            .sum();
        let shortest = rows.iter().map(|row| row.time.map_or(0, Interval::length)).min();
        let filled = shortest
            .filter(|_| self.charge.unit.is_some())
            .and_then(|length| ran.checked_div(length));
        let filled = filled.and_then(|filled| usize::try_from(filled).ok());
        filled.map_or(rows.len(), |filled| {
            rows.len().min(filled + 2 * self.account.runs.len())
        })
    }

    /// Returns how many rows may have a rounded quantity. We count each row whose last decimal digit is not
    /// zero. A rounded quantity can also end in zero, so we allow one more row for each run.
    fn rounded(&self, rows: &[&BilledRow]) -> usize {
        let scale = last_digit(self.precision.quantity) * whole(10);
        let uses_digit = |row: &&&BilledRow| {
            row.quantity
                .as_ref()
                .is_some_and(|quantity| !(quantity / &scale).is_integer())
        };
        self.needed(rows)
            .min(rows.iter().filter(uses_digit).count() + self.account.runs.len())
    }

    /// Returns whether the account's rows together bill more than the ledger shows.
    fn is_too_much(&self) -> bool {
        let rows = &self.account.rows;
        match self.billed_quantity(rows) {
            Some(quantity) => {
                quantity > &self.account.quantity + self.seconds(|_| whole(1)) + self.quantity_digit()
            }
            None => rows.iter().map(|row| &row.amount).sum::<Exact>() > self.account.due,
        }
    }

    /// Returns the sum of the rows' quantities; `None` if a row has no quantity, or if their units may
    /// differ.
    fn billed_quantity(&self, rows: &[&BilledRow]) -> Option<Exact> {
        self.charge.unit?;
        rows.iter().map(|row| row.quantity.as_ref()).sum()
    }

    /// Returns the average price of the account's units.
    fn price(&self) -> Exact {
        match self.account.quantity == whole(0) {
            true => self.charge.prices.last().cloned().unwrap_or_else(|| whole(0)),
            false => &self.account.due / &self.account.quantity,
        }
    }

    /// Returns the rounding tolerance of a billed quantity: the value of its last digit, or 0 if it is exact.
    fn quantity_digit(&self) -> Exact {
        match (
            self.precision.quantity,
            self.charge.unit.is_some_and(accounts::is_by_second),
        ) {
            (0, false) => whole(0),
            (decimals, _) => last_digit(decimals),
        }
    }

    /// Returns the tolerance for a bill whose times are whole seconds, and 0 for a bill with finer times.
    /// Each run may be off by two seconds, so it adds the quantity of those two seconds, multiplied by
    /// `weight`.
    fn seconds(&self, weight: impl Fn(&RunPart) -> Exact) -> Exact {
        let runs = self.account.runs.iter().filter(|_| self.precision.whole_seconds);
        let each = runs.filter_map(|part| {
            Some(
                &part.exact * weight(part) * whole(2_000_000_000)
                    / whole(part.time?.length().max(part.minimum.unsigned_abs()).max(1)),
            )
        });
        // Round each term, because the exact sum of many such fractions would have a huge denominator.
        each.map(|amount| round(&amount, 12, Rounding::HalfUp)).sum()
    }

    /// Records the rows whose price differs from the tariff's. Returns the resulting overcharge.
    fn check_prices(&mut self, rows: &[&BilledRow]) -> Exact {
        let (prices, usual) = (&self.charge.prices, self.price());
        let wrong = Vec::from_iter(
            rows.iter()
                .copied()
                .filter(|row| row.price.as_ref().is_some_and(|price| !prices.contains(price))),
        );
        let Some(billed) = wrong.first().and_then(|row| row.price.as_ref()) else {
            return whole(0);
        };
        let explained = format!(
            "the price is {}, and not {}",
            Vec::from_iter(prices.iter().map(exact)).join(" or "),
            exact(billed)
        );
        let amounts = wrong
            .iter()
            .filter_map(|row| Some(row.quantity.as_ref()? * (row.price.as_ref()? - &usual)));
        self.note(DifferenceKind::Price, &wrong, explained, amounts.sum())
    }

    /// Records the rows whose amount is not their quantity times their price. Returns the resulting
    /// overcharge.
    fn check_amounts(&mut self, rows: &[&BilledRow]) -> Exact {
        let only = self
            .charge
            .prices
            .first()
            .filter(|_| self.charge.prices.len() == 1);
        let wrong = rows.iter().filter(|_| !self.charge.has_tiers).filter_map(|row| {
            let price = row.price.as_ref().or(only)?;
            let off = &row.amount - row.quantity.as_ref()? * price;
            (distance(&off) >= last_digit(self.precision.amount) + self.quantity_digit() * price)
                .then_some((*row, off))
        });
        let (wrong, amounts): (Vec<_>, Vec<Exact>) = wrong.unzip();
        if wrong.is_empty() {
            return whole(0);
        }
        self.note(
            DifferenceKind::Amount,
            &wrong,
            "the amount is not quantity times price".to_owned(),
            amounts.into_iter().sum(),
        )
    }

    /// Records a difference, and returns its amount.
    fn note(&mut self, what: DifferenceKind, rows: &[&BilledRow], explained: String, amount: Exact) -> Exact {
        let events = self.account.runs.iter().flat_map(|part| &part.events);
        self.differences.push(Difference {
            what,
            rows: rows.iter().map(|row| row.row).collect(),
            container: self.account.container.to_owned(),
            events: events.take(EVENTS).cloned().collect(),
            line: self.charge.name.to_owned(),
            explained,
            amount: amount.clone(),
        });
        amount
    }
}

/// Splits rows into duplicates and the rest. Each container may have one row with a given time, quantity and
/// price, so such rows beyond the first `containers` are duplicates.
fn doubled<'a>(rows: &[&'a BilledRow], containers: usize) -> (Vec<&'a BilledRow>, Vec<&'a BilledRow>) {
    let mut counts = std::collections::BTreeMap::new();
    rows.iter().partition(|row| {
        row.time.is_some_and(|time| {
            let count = counts
                .entry((time.from, time.to, &row.quantity, &row.price))
                .or_insert(0);
            *count += 1;
            *count > containers
        })
    })
}

/// Compares the rows that name no container with the statement's corrections, credits and one-time fees.
fn compare_others(statement: &Statement, mut rows: Vec<&BilledRow>) -> Vec<Difference> {
    let lacking = |what, line: &str, amount: Exact, explained: &str| Difference {
        line: line.to_owned(),
        amount: -amount,
        ..Difference::of_rows(what, &[], explained)
    };
    let mut found = Vec::new();
    for one in &statement.corrections {
        if !take(&mut rows, &number(&one.amount), &whole(0)) {
            let explained = format!(
                "the correction of statement {}, line {} is missing",
                one.statement, one.line
            );
            found.push(lacking(
                DifferenceKind::Correction,
                &one.name,
                number(&one.amount),
                &explained,
            ));
        }
    }
    // A bill may leave out a fee, but not a credit that its issuer has signed.
    for extra in &statement.extras {
        if !take(&mut rows, &number(&extra.amount), &whole(0)) && number(&extra.amount) < whole(0) {
            found.push(lacking(
                DifferenceKind::Missing,
                &extra.text,
                number(&extra.amount),
                "the statement's credit is missing",
            ));
        }
    }
    let extra = |row| {
        Difference::of_rows(
            DifferenceKind::Extra,
            &[row],
            "it belongs to no container, and the statement does not have it",
        )
    };
    found.extend(rows.into_iter().filter(|row| row.amount != whole(0)).map(extra));
    found
}

/// Removes the first row whose amount equals `amount`, or differs by less than `tolerance`. Returns whether
/// there was such a row.
fn take(rows: &mut Vec<&BilledRow>, amount: &Exact, tolerance: &Exact) -> bool {
    let place = rows
        .iter()
        .position(|row| row.amount == *amount || distance(&(&row.amount - amount)) < *tolerance);
    place.map(|place| rows.remove(place)).is_some()
}

/// Returns the value of the last decimal place, such as 0.01 for two decimals.
fn last_digit(decimals: u8) -> Exact {
    whole(10).pow(-i32::from(decimals))
}

/// Returns the absolute value.
fn distance(number: &Exact) -> Exact {
    number.clone().max(-number)
}

fn shown(number: &Exact) -> String {
    shortened(&exact(number), 6)
}
