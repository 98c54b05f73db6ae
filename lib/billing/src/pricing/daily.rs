//! A statement's daily amounts, and their comparison with time stamps (docs/spec/stamps.md).

use super::lines::days::by_day;
use super::statement::Pricing;
use super::taxes::gross;
use crate::money::{Exact, exact, fixed, number, round, whole};
use crate::statement::Statement;
use billing_terms::Rounding;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Digest;
use e2l_usage::{DAY, Interval};
use std::collections::BTreeMap;

/// A stamp vouches for the days that have ended at most this long before it, in nanoseconds. No tariff changes that.
pub const STAMP_REACH: i64 = 7 * DAY;
/// How far an authority's clock may be from the issuer's, in nanoseconds.
pub const STAMP_DRIFT: i64 = DAY / 24;
/// The decimals of a day's amount.
const DECIMALS: u8 = 9;
/// How many of its last digit's units a statement may gain by rounding without a stamp.
const FREE_ROUNDING: u8 = 10;

/// Positive amounts with taxes, by the start and the end of their day.
type Days = BTreeMap<(i64, i64), String>;

/// The amounts of a statement's days.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct DailyAmounts {
    network: Digest,
    /// `ISSUER/HANDLE`.
    account: String,
    currency: String,
    decimals: u8,
    /// The start of the statement's period.
    since: i64,
    /// The lines' amounts. A stamp also has the whole amounts of corrected days, in case their statement is replaced.
    lines: Days,
    /// The corrections' increases of the days of earlier periods.
    corrections: Days,
}

/// How a statement differs from its stamps. Amounts include taxes, and are `None` if they are 0.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StampedDifference {
    /// The billed amount that exceeds the stamped one.
    pub unstamped: Option<String>,
    /// The days with an unstamped amount, ascending.
    pub days: Vec<Interval>,
    /// The stamped amount that exceeds the billed one.
    pub lowered: Option<String>,
}

impl StampedDifference {
    /// Describes the unstamped amount and its days, if there is one.
    pub fn in_words(&self, statement: &Statement) -> Option<String> {
        let text = format!(
            "{} {} of it have NO TIME STAMP",
            self.unstamped.as_ref()?,
            statement.currency
        );
        Some(match self.days.is_empty() {
            true => format!("{text}: rounding has added them"),
            false => format!(
                "{text} from within seven days: {}",
                statement.days_in_words(&self.days)
            ),
        })
    }
}

/// The amounts of all of a statement's days, to be compared with stamps.
#[derive(Debug, Clone)]
pub struct BilledDays {
    /// The amounts.
    pub amounts: DailyAmounts,
    /// The total, less the lines' days and the extras. That leaves corrections and rounding.
    rest: Exact,
}

fn days(all: impl IntoIterator<Item = (Interval, Exact)>) -> Days {
    let rounded = all
        .into_iter()
        .map(|(day, amount)| (day, round(&amount, DECIMALS, Rounding::HalfUp)));
    let positive = rounded.filter(|(_, amount)| *amount > whole(0));
    Days::from_iter(positive.map(|(day, amount)| ((day.from, day.to), exact(&amount))))
}

fn sum(days: &Days) -> Exact {
    days.values().map(|amount| number(amount)).sum()
}

impl Pricing<'_> {
    /// Divides its `statement` among the days.
    pub fn billed_days(&self, statement: &Statement) -> BilledDays {
        let amounts = self.amounts_after(i64::MIN);
        // Credits count too, or one would make room for an unstamped amount of its size.
        let extras = statement.extras.iter().map(|extra| number(&extra.amount)).sum();
        let extras = gross(extras, &self.evidence.last_version.taxes);
        let rest = number(&statement.total) - extras - sum(&amounts.lines);
        BilledDays { amounts, rest }
    }

    /// Returns the [recent](DailyAmounts::recent) amounts, without computing the others.
    pub fn recent_amounts(&self, now: i64) -> DailyAmounts {
        let mut amounts = self.amounts_after(now - STAMP_REACH);
        let raised = self
            .evidence
            .corrections
            .days
            .iter()
            .filter(|(_, [old, new])| new > old);
        amounts
            .lines
            .extend(days(raised.map(|(day, [_, new])| (*day, new.clone()))));
        amounts.recent(now)
    }

    fn amounts_after(&self, moment: i64) -> DailyAmounts {
        let evidence = self.evidence;
        DailyAmounts {
            network: evidence.network,
            account: evidence.tariff.to_string(),
            currency: evidence.last_version.currency.clone(),
            decimals: self.decimals(),
            since: evidence.parameters.time.from,
            lines: days(by_day(&self.scopes, &self.book, moment)),
            corrections: days(
                evidence
                    .corrections
                    .days
                    .iter()
                    .map(|(day, [old, new])| (*day, new - old)),
            ),
        }
    }
}

impl DailyAmounts {
    /// Returns only the days that have ended before `now`, and for which a stamp can still vouch then.
    pub fn recent(&self, now: i64) -> Self {
        let mut recent = self.clone();
        for days in [&mut recent.lines, &mut recent.corrections] {
            days.retain(|(_, end), _| now - STAMP_REACH < *end && *end < now);
        }
        recent
    }

    /// Returns the time from the first day to the last. Without any amount, it is empty at the period's start.
    pub fn time(&self) -> Interval {
        let days = self.lines.keys().chain(self.corrections.keys());
        let (from, to) = (days.clone().map(|day| day.0).min(), days.map(|day| day.1).max());
        Interval::new(
            from.unwrap_or(self.since),
            to.unwrap_or(self.since).max(self.since),
        )
    }

    /// Returns whether a stamp of these amounts is no longer needed between its neighbours: each day is either in the `later`
    /// one, which knows better, or has the same amount in the `earlier` one. The last stamp before a statement stays.
    pub fn is_redundant(&self, earlier: &Self, later: &Self) -> bool {
        let has_line =
            |(day, amount)| later.lines.contains_key(day) || earlier.lines.get(day) == Some(amount);
        let has_correction = |(day, amount)| {
            let has_it =
                |other: &Self| other.since == self.since && other.corrections.get(day) == Some(amount);
            has_it(earlier) || has_it(later)
        };
        self.is_like(earlier)
            && self.is_like(later)
            && later.since == self.since
            && self.lines.iter().all(has_line)
            && self.corrections.iter().all(has_correction)
    }

    /// Returns whether both are amounts of the same account, in the same money.
    pub fn is_like(&self, other: &Self) -> bool {
        (self.network, &self.account, &self.currency, self.decimals)
            == (other.network, &other.account, &other.currency, other.decimals)
    }
}

impl BilledDays {
    /// Compares them with amounts that were stamped, each with its time.
    pub fn beyond(&self, stamped: &[(i64, &DailyAmounts)]) -> StampedDifference {
        let (own, rest) = (&self.amounts, &self.rest);
        let stamped = Vec::from_iter(stamped.iter().filter(|(_, other)| own.is_like(other)));
        let lines = Excess::of(
            &own.lines,
            stamped.iter().map(|(time, other)| (*time, &other.lines)),
        );
        let of_period = stamped.iter().filter(|(_, other)| other.since == own.since);
        let mut corrections = Excess::of(
            &own.corrections,
            of_period.map(|(time, other)| (*time, &other.corrections)),
        );
        corrections.unstamped = corrections.unstamped.min(rest.clone().max(whole(0)));
        let free = whole(FREE_ROUNDING) / whole(10).pow(own.decimals.into());
        let of_no_day = (rest - sum(&own.corrections) - free).max(whole(0));
        let money = |amount: Exact| {
            let amount = round(&amount, own.decimals, Rounding::HalfUp);
            (amount > whole(0)).then(|| fixed(&amount, own.decimals))
        };
        StampedDifference {
            unstamped: money(lines.unstamped + corrections.unstamped + of_no_day),
            days: [corrections.days, lines.days].concat(),
            lowered: money(lines.lowered + corrections.lowered),
        }
    }
}

#[derive(Default)]
struct Excess {
    unstamped: Exact,
    days: Vec<Interval>,
    lowered: Exact,
}

impl Excess {
    /// Compares each day with the lowest stamped amount that suffices, or else with the highest.
    fn of<'a>(billed: &Days, stamped: impl Iterator<Item = (i64, &'a Days)>) -> Self {
        let mut amounts = BTreeMap::<_, Vec<Exact>>::new();
        for (time, days) in stamped {
            for (day, amount) in days
                .iter()
                .filter(|(day, _)| (-STAMP_DRIFT..=STAMP_REACH).contains(&time.saturating_sub(day.1)))
            {
                amounts.entry(day).or_default().push(number(amount));
            }
        }
        let mut excess = Self::default();
        for (day, amount) in billed {
            let (amount, stamped) = (number(amount), amounts.remove(day).unwrap_or_default());
            match stamped.iter().filter(|one| **one >= amount).min() {
                Some(enough) => excess.lowered += enough - amount,
                None => {
                    excess.unstamped += amount - stamped.into_iter().fold(whole(0), Exact::max);
                    excess.days.push(Interval::new(day.0, day.1));
                }
            }
        }
        excess
    }
}
