//! Compares the rows of one line with the statement, and explains what differs.

use super::accounts::{self, Account, Charge};
use super::amounts::{digit_of, distance, last_digit, shown, sum};
use super::difference::{Difference, DifferenceKind, MISPLACED, UNRECORDED};
use super::row::{BilledRow, Precision};
use super::times::{Excess, excesses};
use crate::money::{Exact, exact, round, whole};
use crate::pricing::lines::run_parts::RunPart;
use billing_terms::Rounding;
use e2l_usage::Interval;
use std::borrow::Cow;
use std::collections::BTreeSet;

/// Maximum number of events that a [`Difference`] lists.
const EVENTS: usize = 8;

/// Adds the differences between the bill's rows for one line and the statement of a `period`.
pub fn compare(
    charge: &Charge<'_>,
    (precision, period): (Precision, Interval),
    differences: &mut Vec<Difference>,
) {
    let rows = || {
        charge
            .accounts
            .iter()
            .flat_map(|account| &account.rows)
            .chain(&charge.general)
    };
    let (digit, billed) = (digit_of(rows(), precision.amount), || {
        rows().map(|row| &row.amount).sum::<Exact>()
    });
    // With free units or tiers, a bill may list only the units that are not free. So only the line's sum can be checked.
    let is_paid =
        charge.has_tiers && (distance(&(billed() - &charge.exact)) < digit || billed() == charge.amount);
    let (mut rounded, mut allowed) = (sum(&charge.general), &digit * whole(charge.general.len()));
    let rounding = match charge.exact > whole(0) {
        true => (&charge.amount / &charge.exact).max(whole(1)),
        false => whole(1),
    };
    for account in &charge.accounts {
        let (count, excesses) = (
            differences.len(),
            excesses(&account.rows, &account.billable, period, &rounding),
        );
        let mut check = Check {
            charge,
            account,
            precision,
            digit: digit.clone(),
            differences,
        };
        let rows = check.without_surplus(&excesses);
        if !is_paid || rows.len() < account.rows.len() {
            let (rest, tolerance) = check.explain(&rows);
            if charge.has_tiers || distance(&rest) < tolerance {
                rounded += rest;
                allowed += tolerance;
            } else {
                check.note(
                    DifferenceKind::Amount,
                    &rows,
                    format!("the ledger gives {}", shown(&account.due)),
                    rest,
                );
            }
        }
        if check.differences.len() == count {
            check.note_misplaced(&excesses);
        }
    }
    if !is_paid && rounded != whole(0) && distance(&rounded) >= allowed {
        let explained = format!(
            "with its free units and tiers the line comes to {}",
            shown(&charge.amount)
        );
        differences.push(Difference {
            amount: rounded,
            ..Difference::of_rows(
                DifferenceKind::Amount,
                &Vec::from_iter(rows().copied()),
                explained,
            )
        });
    }
}

/// The state for comparing the billed rows of one [`Account`] with its recorded runs.
struct Check<'a, 'b> {
    charge: &'a Charge<'a>,
    account: &'a Account<'a>,
    precision: Precision,
    /// The value of the last digit of the line's amounts.
    digit: Exact,
    differences: &'b mut Vec<Difference>,
}

impl<'a> Check<'a, '_> {
    /// Records the rows for times without usage, and those that repeat another. Returns the others.
    fn without_surplus(&mut self, excesses: &[Excess<'a>]) -> Vec<&'a BilledRow> {
        let rows_of = |is_unrecorded: bool| {
            let some = excesses
                .iter()
                .filter(|excess| excess.is_unrecorded == is_unrecorded);
            Vec::from_iter(some.flat_map(|excess| excess.rows.iter().copied()))
        };
        let mut rows = self.account.rows.clone();
        self.remove(&mut rows, rows_of(true), DifferenceKind::Invented, UNRECORDED);
        // If the bill names no lines, rows of different lines may rightly cover the same time.
        let containers = self.account.containers;
        if self.charge.unit.is_some() && rows.len() > containers {
            let mut again = doubled(&rows, containers);
            if !again.is_empty() && !self.is_too_much(&rows) {
                let crowded = excesses
                    .iter()
                    .filter(|excess| !excess.is_unrecorded && self.is_beyond_rounding(excess));
                again = crowded
                    .flat_map(|excess| doubled(&excess.rows, containers))
                    .collect();
            }
            self.remove(
                &mut rows,
                again,
                DifferenceKind::Doubled,
                "this time is billed in another row too",
            );
        }
        rows
    }

    /// Records some of the rows as a difference, and removes them.
    fn remove(
        &mut self,
        rows: &mut Vec<&BilledRow>,
        mut some: Vec<&BilledRow>,
        what: DifferenceKind,
        why: &'static str,
    ) {
        if !some.is_empty() {
            some.sort_by_key(|row| row.row);
            self.note(what, &some, why, sum(&some));
            let gone = BTreeSet::from_iter(some.into_iter().map(std::ptr::from_ref));
            rows.retain(|row| !gone.contains(&std::ptr::from_ref(*row)));
        }
    }

    fn is_beyond_rounding(&self, excess: &Excess<'_>) -> bool {
        let each = &self.digit + self.quantity_digit() * self.price();
        excess.amount >= each * whole(excess.rows.len())
    }

    /// Records the times for which too much is billed, although the sum is right.
    fn note_misplaced(&mut self, excesses: &[Excess<'_>]) {
        let excesses = Vec::from_iter(excesses.iter().filter(|excess| self.is_beyond_rounding(excess)));
        let amount: Exact = excesses.iter().map(|excess| &excess.amount).sum();
        if !excesses.is_empty() && amount > self.seconds(|part| part.price.clone()) {
            let rows = Vec::from_iter(excesses.iter().flat_map(|excess| excess.rows.iter().copied()));
            self.note(DifferenceKind::Longer, &rows, MISPLACED, amount.clone());
            self.note(
                DifferenceKind::Missing,
                &[],
                "as much is not billed at other times",
                -amount,
            );
        }
    }

    /// Records the differences of known kinds between these rows and the account. Returns the overcharge that remains
    /// unexplained, and the tolerance below which it counts as rounding.
    fn explain(&mut self, rows: &[&BilledRow]) -> (Exact, Exact) {
        let (account, charge, digit) = (self.account, self.charge, self.digit.clone());
        let mut rest = sum(rows) - &account.due;
        let is_paid = distance(&rest) < digit;
        // If the amount is right, it does not matter which units the bill uses, or how it splits the amount
        // into rows.
        if is_paid && !charge.has_tiers {
            return (rest, digit);
        }
        // So is the account's share of the statement's rounded amount.
        if !charge.has_tiers && charge.exact != whole(0) {
            let share = &account.due * &charge.amount / &charge.exact;
            if distance(&(sum(rows) - share)) < last_digit(Precision::EXACT.amount) {
                return (whole(0), digit);
            }
        }
        if rows.is_empty() {
            if !is_paid {
                self.note(DifferenceKind::Missing, &[], "it is not billed", rest);
            }
            return (whole(0), digit);
        }
        let count = whole(self.needed(rows));
        let Some(quantity) = self.billed_quantity(rows) else {
            return (
                rest,
                digit * (count + whole(1)) / whole(2) + self.seconds(|part| part.price.clone()),
            );
        };
        rest -= self.check_prices(rows) + self.check_amounts(rows);
        let (more, tolerance) = (
            quantity - &account.quantity,
            self.quantity_digit() * whole(self.rounded(rows)) + self.seconds(|_| whole(1)),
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
            rest -= self.note(what, rows, explained, more * self.price());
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

    /// Returns whether rows together bill more than the ledger shows.
    fn is_too_much(&self, rows: &[&BilledRow]) -> bool {
        match self.billed_quantity(rows) {
            Some(quantity) => {
                quantity > &self.account.quantity + self.seconds(|_| whole(1)) + self.quantity_digit()
            }
            None => sum(rows) > &self.account.due + &self.digit,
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
            (distance(&off) >= &self.digit + self.quantity_digit() * price).then_some((*row, off))
        });
        let (wrong, amounts): (Vec<_>, Vec<Exact>) = wrong.unzip();
        if wrong.is_empty() {
            return whole(0);
        }
        self.note(
            DifferenceKind::Amount,
            &wrong,
            "the amount is not quantity times price",
            amounts.into_iter().sum(),
        )
    }

    /// Records a difference, and returns its amount.
    fn note(
        &mut self,
        what: DifferenceKind,
        rows: &[&BilledRow],
        explained: impl Into<Cow<'static, str>>,
        amount: Exact,
    ) -> Exact {
        let events = self.account.runs.iter().flat_map(|part| &part.events);
        self.differences.push(Difference {
            what,
            rows: rows.iter().map(|row| row.row).collect(),
            container: self.account.container.to_owned(),
            events: events.take(EVENTS).cloned().collect(),
            line: self.charge.name.to_owned(),
            explained: explained.into(),
            amount: amount.clone(),
        });
        amount
    }
}

/// Returns the duplicates among rows. Each container may have one row with a given time, quantity and price.
fn doubled<'a>(rows: &[&'a BilledRow], containers: usize) -> Vec<&'a BilledRow> {
    let mut counts = std::collections::BTreeMap::new();
    let is_again = |row: &&'a BilledRow| {
        row.time.is_some_and(|time| {
            let count = counts
                .entry((time.from, time.to, &row.quantity, &row.price))
                .or_insert(0);
            *count += 1;
            *count > containers
        })
    };
    rows.iter().copied().filter(is_again).collect()
}
