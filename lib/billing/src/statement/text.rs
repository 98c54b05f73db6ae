//! Formats a statement for people. The terminal, the bill and the console all show these rows and notes.
//!
//! These texts are part of the bytes of the newest version of a bill. Before a released version's texts change,
//! that version gets a copy of them, as `file/v1` has.

use super::{CostGroup, Line, Statement, TaxAmount, limit_notes};
use crate::money::{Exact, decimals_of, exact, fixed, number, parse, shortened, whole};
use crate::tariff::units::unit_name;
use billing_terms::{Calendar, TariffAction};
use e2l_reader::nano_of;
use e2l_usage::{DAY, Interval, Uncertainty, merged};
use serde::Serialize;
use std::fmt;

/// Maximum decimals of a displayed quantity.
pub(super) const DECIMALS: u8 = 6;
/// Maximum number of late runs, and of contradictions, that the notes list. The statement's JSON has all.
const MAX_LISTED: usize = 5;

/// One row of a statement's table. A cell that does not apply is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Row {
    /// The number by which the row can be disputed; `None` for a tier, a subtotal or the total.
    pub number: Option<u32>,
    /// The description of the charge.
    pub text: String,
    /// The number of units, rounded to six decimals.
    pub quantity: String,
    /// The unit's name, such as `CPU-hour`.
    pub per: String,
    /// Price of one unit.
    pub price: String,
    /// The amount charged, as a decimal.
    pub amount: String,
}

impl Row {
    fn sum(number: Option<u32>, text: String, amount: &str) -> Self {
        Self {
            number,
            text,
            amount: amount.to_owned(),
            ..Self::default()
        }
    }
}

/// A sentence below a statement's table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Note {
    /// Whether the customer should read the note before paying.
    pub is_warning: bool,
    /// The sentence.
    pub text: String,
}

impl fmt::Display for CostGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Service(name) => name,
            Self::NoService => "Containers without a service",
            Self::Fees => "Monthly fees",
            Self::Others => "All others",
        })
    }
}

/// The tax's name and rate, such as `VAT (19%)` or `VAT (19% of 720.00)`.
impl fmt::Display for TaxAmount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let of = self.of.iter().map(|amount| format!(" of {amount}"));
        write!(f, "{} ({}%{})", self.name, self.percent, String::from_iter(of))
    }
}

/// Describes a message about a tariff in words that follow the sender's name, such as `accepted statement 2`.
pub fn deed_in_words(deed: &TariffAction) -> String {
    match deed {
        TariffAction::Propose(tariff) => format!("proposed version {}", tariff.version),
        TariffAction::Agree { version, .. } => format!("agreed to version {version}"),
        TariffAction::Decline { version } => format!("declined version {version}"),
        TariffAction::Retract { version } => format!("retracted version {version}"),
        TariffAction::Publish(plan) => format!("published version {}", plan.version),
        TariffAction::Change(change) => {
            format!(
                "set the terms from {} UTC on",
                Calendar::default().show(change.from_nano)
            )
        }
        TariffAction::Charge(extra) => {
            format!("noted {} for the next statement: {}", extra.amount, extra.text)
        }
        TariffAction::Inherit(owners) => {
            let owners = Vec::from_iter(owners.iter().map(String::as_str));
            format!("noted that another customer has had {}", owners.join(", "))
        }
        TariffAction::End { until_nano: i64::MAX } => "took back its end".to_owned(),
        TariffAction::End { until_nano } => {
            format!("ended it from {} UTC on", Calendar::default().show(*until_nano))
        }
        TariffAction::Exclude(exclusion) => format!("asked to exclude the events of {exclusion}"),
        TariffAction::Include(exclusion) => format!("took back the exclusion of the events of {exclusion}"),
        TariffAction::Issue(issued) => format!("issued statement {}", issued.number),
        TariffAction::Cancel { statement } => format!("cancelled statement {statement}"),
        TariffAction::Accept { statement, .. } => format!("accepted statement {statement}"),
        TariffAction::Dispute {
            statement,
            line,
            reason,
        } => format!("disputed line {line} of statement {statement}: {reason}"),
        TariffAction::Answer {
            statement,
            line,
            text,
        } => format!("answered on line {line} of statement {statement}: {text}"),
        TariffAction::Withdraw { statement, line } => {
            format!("withdrew the dispute of line {line} of statement {statement}")
        }
    }
}

impl Statement {
    /// Formats the period in the tariff's time zone. A period of whole days is shown as its first and last
    /// day.
    pub fn period_in_words(&self) -> String {
        let (since, until, zone) = (self.local(&self.since), self.local(&self.until), self.zone());
        let is_days = [&since, &until]
            .iter()
            .all(|moment| moment.ends_with(" 00:00:00"));
        match self.time().filter(|_| is_days) {
            Some(time) => format!(
                "{since:.10} to {:.10} ({zone})",
                self.calendar().show(time.to - 1)
            ),
            None => format!("{since} to {until} {zone}"),
        }
    }

    /// Formats ascending days, or parts of days, in the tariff's time zone. Consecutive ones form a range.
    pub fn days_in_words(&self, days: &[Interval]) -> String {
        let day = |nano| format!("{:.10}", self.calendar().show(nano));
        let ranges = merged(days.to_vec()).into_iter();
        let ranges = ranges.map(|time| match [time.from, time.to - 1].map(day) {
            [first, last] if first == last => first,
            [first, last] => format!("{first} to {last}"),
        });
        Vec::from_iter(ranges).join(", ")
    }

    fn zone(&self) -> &str {
        self.time_zone.as_ref().map_or("UTC", |(name, _)| name)
    }

    /// Returns the tariff's calendar, or that of UTC if the time zone rule is malformed.
    pub(crate) fn calendar(&self) -> Calendar {
        Calendar::of(self.time_zone.as_ref().map(|(_, rule)| rule.as_str())).unwrap_or_default()
    }

    /// Converts an RFC 3339 time to the tariff's time zone, for display.
    fn local(&self, moment: &str) -> String {
        nano_of(moment).map_or_else(|| moment.to_owned(), |nano| self.calendar().show(nano))
    }

    /// Returns the table rows of the statement's lines, corrections and extras.
    pub fn rows(&self) -> Vec<Row> {
        let lines = self.lines.iter().flat_map(|line| self.rows_of(line));
        let corrections = self.corrections.iter().map(|one| {
            let text = format!(
                "Correction of statement {}, line {}: {}",
                one.statement, one.line, one.name
            );
            (text, one.amount.clone())
        });
        let extras = self.extras.iter().map(|extra| {
            (
                format!("Added by the issuer: {}", extra.text),
                self.padded(&extra.amount),
            )
        });
        let others = corrections.chain(extras).zip((1..).skip(self.lines.len()));
        lines
            .chain(others.map(|((text, amount), number)| Row::sum(Some(number), text, &amount)))
            .collect()
    }

    /// Returns the closing rows of the table: the subtotal and the taxes if there are taxes, and then the
    /// total.
    pub fn sums(&self) -> Vec<Row> {
        let subtotal = (!self.taxes.is_empty()).then(|| Row::sum(None, "Subtotal".to_owned(), &self.net));
        let numbers = (1..).skip(self.lines.len() + self.corrections.len() + self.extras.len());
        let taxes = self.taxes.iter().zip(numbers);
        let taxes = taxes.map(|(tax, number)| Row::sum(Some(number), tax.to_string(), &tax.amount));
        let total = Row::sum(None, format!("Total, {}", self.currency), &self.total);
        subtotal.into_iter().chain(taxes).chain([total]).collect()
    }

    fn rows_of(&self, line: &Line) -> Vec<Row> {
        let mut text = line.name.clone();
        if self
            .lines
            .iter()
            .any(|other| other.tariff_version != line.tariff_version)
        {
            text += &format!(", from {:.10}", self.local(&line.since));
        }
        text.extend(line.discount.iter().map(|percent| format!(", {percent}% off")));
        let whole_line = Row {
            number: Some(line.number),
            text,
            quantity: shortened(&line.quantity, DECIMALS),
            per: unit_name(line.per, line.basis),
            price: if line.tiers.is_empty() {
                line.price.clone()
            } else {
                String::new()
            },
            amount: line.amount.clone(),
        };
        let tiers = line.tiers.iter().map(|tier| Row {
            text: match (tier.above.as_str(), tier.price.as_str()) {
                ("0", "0") => "- free".to_owned(),
                ("0", _) => "- first tier".to_owned(),
                (above, _) => format!("- above {}", shortened(above, DECIMALS)),
            },
            quantity: shortened(&tier.quantity, DECIMALS),
            price: tier.price.clone(),
            ..Row::default()
        });
        std::iter::once(whole_line).chain(tiers).collect()
    }

    /// Returns the notes below the statement's table, warnings first.
    pub fn notes(&self) -> Vec<Note> {
        let note = |is_warning| move |text| Note { is_warning, text };
        let warnings = self.warnings().into_iter().map(note(true));
        warnings
            .chain(self.remarks().into_iter().map(note(false)))
            .collect()
    }

    fn warnings(&self) -> Vec<String> {
        let contradictions = self.contradictions.iter().map(|one| {
            format!(
                "CONTRADICTED: the witness {} has recorded {} s of {} differently",
                one.witness,
                shortened(&one.seconds, 3),
                one.name
            )
        });
        let mut warnings = first_few(contradictions, "contradictions");
        if parse(&self.uncertain).is_some_and(|amount| amount != whole(0)) {
            warnings.push(format!(
                "{} {} of this bill are for usage that may have happened, but is not proven.",
                self.uncertain, self.currency
            ));
        }
        for line in self.lines.iter().filter(|line| line.changed_limits > 0) {
            let (number, plural) = (line.number, if line.changed_limits == 1 { "" } else { "s" });
            let amount = if line.basis.is_limits() {
                "limit"
            } else {
                "request"
            };
            warnings.push(format!(
                "Line {number}: the {amount} of {} container{plural} has changed. The line's runs show how.",
                line.changed_limits
            ));
        }
        warnings.extend(limit_notes::warnings(&self.lines));
        warnings
    }

    fn remarks(&self) -> Vec<String> {
        let mut remarks = limit_notes::remarks(&self.lines);
        for line in &self.lines {
            remarks.extend(line.prorated.iter().map(|share| {
                let percent = shortened(&exact(&(number(share) * whole(100))), 1);
                format!(
                    "Line {}: free units and tiers are those of {percent}% of a month.",
                    line.number
                )
            }));
        }
        remarks.extend(self.ranges_in_words());
        if self
            .lines
            .iter()
            .any(|line| line.reasons.contains(&Uncertainty::Unconfirmed.code()))
        {
            remarks.push(
                "A later statement corrects runs that are confirmed in time. `e2l status collectors` shows why.".to_owned(),
            );
        }
        for one in &self.corrections {
            remarks.push(format!(
                "Line {} of statement {} was billed at {}, and now comes to {}.",
                one.line, one.statement, one.before, one.now
            ));
        }
        let late = self.late.iter().map(|run| {
            format!(
                "Not billed, because it was recorded too late: {} from {} to {}.",
                run.name,
                self.local(&run.since),
                self.local(&run.until)
            )
        });
        remarks.extend(first_few(late, "late runs"));
        remarks.extend(
            self.excluded
                .iter()
                .map(|one| format!("Both sides have excluded the events of {one}.")),
        );
        for reporting in &self.reporting {
            let collector = &reporting.collector;
            match &reporting.until {
                None => remarks.push(format!(
                    "{collector} has sent no heartbeat, so it is not known how far it has reported."
                )),
                Some(until) if *until < self.until => {
                    remarks.push(format!(
                        "{collector} has reported only up to {} {}.",
                        self.local(until),
                        self.zone()
                    ));
                }
                Some(_) => {}
            }
        }
        for plan in self.account.iter().flat_map(|account| &account.plans) {
            remarks.push(format!(
                "Version {} of the plan {} was published on {:.10}.",
                plan.version,
                plan.name,
                self.local(&plan.published)
            ));
        }
        remarks.push(format!(
            "Computed from {} signed event{}, up to block {}.",
            self.events.counted,
            if self.events.counted == 1 { "" } else { "s" },
            self.height
        ));
        remarks
    }

    /// Explains the lines whose quantity is a range. Lines with the same reasons share a sentence.
    fn ranges_in_words(&self) -> Vec<String> {
        let kind = |line: &Line| (line.reasons.clone(), line.amount == line.lowest);
        let groups = grouped(self.lines.iter().filter(|line| line.lowest != line.highest), kind);
        let sentence = |lines: Vec<&Line>| {
            let (codes, is_lowest) = kind(lines[0]);
            let reasons = codes
                .into_iter()
                .map(|code| Uncertainty::of_code(&code).map_or(code, |why| why.to_string()));
            let spread: Exact = lines
                .iter()
                .map(|line| number(&line.highest) - number(&line.lowest))
                .sum();
            format!(
                "{}: usage is not known exactly, because {}. Up to {} {} of possible usage {}.",
                numbers_of(&lines),
                Vec::from_iter(reasons).join(", and "),
                fixed(&spread, self.decimals()),
                self.currency,
                if is_lowest { "is not billed" } else { "is billed" }
            )
        };
        groups.into_iter().map(sentence).collect()
    }

    /// Pads an amount with zeros, so that it has at least as many decimals as the statement's total.
    fn padded(&self, amount: &str) -> String {
        fixed(&number(amount), self.decimals().max(decimals_of(amount)))
    }

    /// Returns the sum of the charges that the issuer has added, before tax. Credits do not count.
    pub fn added_sum(&self) -> String {
        let sum: Exact = self
            .extras
            .iter()
            .map(|extra| number(&extra.amount).max(whole(0)))
            .sum();
        self.padded(&exact(&sum))
    }

    /// Returns the sum of the lines and corrections, which follow from the ledger, before tax.
    pub fn proven_sum(&self) -> String {
        let lines = self.lines.iter().map(|line| &line.amount);
        let amounts = lines.chain(self.corrections.iter().map(|one| &one.amount));
        fixed(&amounts.map(|amount| number(amount)).sum(), self.decimals())
    }

    /// Formats an RFC 3339 time in the tariff's time zone, with the zone's name.
    pub fn time_in_words(&self, moment: &str) -> String {
        format!("{} {}", self.local(moment), self.zone())
    }

    /// Returns the number of decimals in the statement's amounts.
    fn decimals(&self) -> u8 {
        decimals_of(&self.total)
    }
}

/// Adds days to a date such as `2026-12-01`. It uses UTC, where all days are equally long.
pub(crate) fn days_later(date: &str, days: u16) -> Option<String> {
    let utc = Calendar::default();
    Some(format!(
        "{:.10}",
        utc.show(utc.day(date)?.checked_add(i64::from(days) * DAY)?)
    ))
}

/// Groups the lines that have the same `kind`. No group is empty.
pub(super) fn grouped<'a, K: PartialEq>(
    lines: impl Iterator<Item = &'a Line>,
    kind: impl Fn(&'a Line) -> K,
) -> Vec<Vec<&'a Line>> {
    let mut groups: Vec<Vec<&Line>> = Vec::new();
    for line in lines {
        match groups.iter_mut().find(|group| kind(group[0]) == kind(line)) {
            Some(group) => group.push(line),
            None => groups.push(vec![line]),
        }
    }
    groups
}

/// Names lines by their numbers: `Line 1` or `Lines 1, 3`.
pub(super) fn numbers_of(lines: &[&Line]) -> String {
    let numbers = Vec::from_iter(lines.iter().map(|line| line.number.to_string()));
    let noun = if lines.len() == 1 { "Line" } else { "Lines" };
    format!("{noun} {}", numbers.join(", "))
}

/// Returns the first [`MAX_LISTED`] sentences. If there are more, appends "and N more `what`".
fn first_few(sentences: impl ExactSizeIterator<Item = String>, what: &str) -> Vec<String> {
    let more = sentences.len().saturating_sub(MAX_LISTED);
    let rest = (more > 0).then(|| format!("and {more} more {what}: the statement's JSON has all"));
    sentences.take(MAX_LISTED).chain(rest).collect()
}
