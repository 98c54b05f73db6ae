//! A statement, as it is written.

use crate::money::{fixed, parse, round, whole};
use billing_terms::{Exclusion, Extra, Issued, Rounding, Unit};
use e2l_ledger::{Digest, Domain};
use e2l_reader::{DAY, Interval, nano_of};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// What a customer is to pay for a time. Numbers are text and exact. The same ledger gives the same bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statement {
    /// Hash of the network's genesis.
    pub network: Digest,
    /// The actor who issues it.
    pub issuer: String,
    /// The actor who pays.
    pub customer: String,
    /// The tariff's name.
    pub tariff: String,
    /// The newest version on which both sides had agreed.
    pub tariff_version: u32,
    /// 1, 2, 3 and so on.
    pub number: u32,
    /// The first moment that it bills, RFC 3339.
    pub since: String,
    /// The first moment after that.
    pub until: String,
    /// It is computed from the ledger as of this height.
    pub height: u64,
    /// By which version of the rules it is computed: [`RULES`](e2l_reader::RULES).
    pub rules: u32,
    /// Three capital letters.
    pub currency: String,
    /// One for each line of the tariff, and of each version that held.
    pub lines: Vec<Line>,
    /// What has become known since about earlier statements.
    pub corrections: Vec<Correction>,
    /// What rounding has added to the exact amounts.
    pub rounding: String,
    /// Credits, discounts and taxes: not computed from the ledger.
    pub extras: Vec<Extra>,
    /// What is to be paid.
    pub total: String,
    /// Containers of the customer that were ever recorded.
    pub containers_read: u64,
    /// Their events.
    pub events_read: u64,
    /// How many of these events count, and why the others do not.
    pub events: EventCounts,
    /// The events that both sides have agreed to leave out. They are in none of the counts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub excluded: BTreeSet<Exclusion>,
    /// The collectors whose recordings count, and how far they have reported.
    pub reporting: Vec<Reporting>,
}

/// What became of the events of the customer's containers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventCounts {
    /// Events of the containers that the lines bill.
    pub counted: u64,
    /// Left out: health checks and steps of an `exec`, which cost nothing.
    pub routine: u64,
    /// Left out: no line bills this recording of a container in this period.
    pub not_billed: u64,
}

/// One line: quantity times price.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    /// 1, 2, 3 and so on.
    pub number: u32,
    /// As the tariff calls it.
    pub name: String,
    /// The version of the tariff that holds.
    pub tariff_version: u32,
    /// From when on that is, within the statement.
    pub since: String,
    /// Until when.
    pub until: String,
    /// What is counted.
    pub per: Unit,
    /// How much of it is billed, exactly.
    pub quantity: String,
    /// Price of one unit.
    pub price: String,
    /// Quantity times price, exactly.
    pub exact: String,
    /// The same, rounded: what is to be paid.
    pub amount: String,
    /// The lowest amount that the record allows.
    pub lowest: String,
    /// The highest.
    pub highest: String,
    /// Containers behind the line.
    pub containers: u64,
    /// Their runs.
    pub runs: u64,
    /// Why lowest and highest differ.
    pub reasons: Vec<String>,
}

/// A line of an earlier statement that is other than it was billed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Correction {
    /// The earlier statement.
    pub statement: u32,
    /// Number of its line.
    pub line: u32,
    /// The line's name.
    pub name: String,
    /// What was billed for it up to now.
    pub before: String,
    /// What it comes to now.
    pub now: String,
    /// The difference.
    pub amount: String,
}

/// How far a collector has reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reporting {
    /// The collector, as `ACTOR/NAME`.
    pub collector: String,
    /// When it spoke last of itself, RFC 3339; null if it never did.
    pub until: Option<String>,
    /// Whether it must still report past the statement's end.
    pub is_awaited: bool,
}

impl Statement {
    /// Its digest, which the issuer puts on the ledger.
    pub fn digest(&self) -> Digest {
        // Text, numbers and lists always have a form in JSON.
        let json = serde_json::to_vec(self).unwrap_or_default();
        Domain::Value.hash(&json)
    }

    /// Says for people how many events there are, how many count, and why the others are left out.
    pub fn events_in_words(&self) -> String {
        let plural = if self.containers_read == 1 { "" } else { "s" };
        let mut words = format!(
            "{} events of {} container{plural}",
            self.events_read, self.containers_read
        );
        let events = self.events;
        words += &format!(": {} counted", events.counted);
        let left_out = [
            (events.routine, "health checks or exec"),
            (events.not_billed, "of containers not billed here"),
        ];
        for (count, why) in left_out.iter().filter(|(count, _)| *count > 0) {
            words += &format!(", {count} left out ({why})");
        }
        words
    }

    /// One sentence for each exclusion.
    pub fn exclusions_in_words(&self) -> impl Iterator<Item = String> {
        self.excluded
            .iter()
            .map(|one| format!("Both sides have excluded the events of {one}."))
    }

    /// What it bills; `None` if that is no time.
    pub fn time(&self) -> Option<Interval> {
        let (since, until) = (nano_of(&self.since)?, nano_of(&self.until)?);
        (since < until).then(|| Interval::new(since, until))
    }

    /// What its issuer puts on the ledger of it.
    pub fn issued(&self) -> Option<Issued> {
        let time = self.time()?;
        Some(Issued {
            number: self.number,
            since_nano: time.from,
            until_nano: time.to,
            height: self.height,
            rules: self.rules,
            version: self.tariff_version,
            lines: u32::try_from(self.lines.len() + self.corrections.len() + self.extras.len()).ok()?,
            total: self.total.clone(),
            extras: self.extras.clone(),
            digest: self.digest().to_string(),
        })
    }

    /// A part of the total, in percent, rounded to as many decimals; `None` if `percent` is no number.
    pub fn share(&self, percent: &str) -> Option<String> {
        let decimals = self
            .total
            .split_once('.')
            .map_or(0, |(_, fraction)| fraction.len());
        let decimals = u8::try_from(decimals).ok()?;
        let share = parse(&self.total)? * parse(percent)? / whole(100);
        Some(fixed(&round(&share, decimals, Rounding::HalfUp), decimals))
    }

    /// Collectors that must still report before the statement can be issued, at this time in nanoseconds since the Unix epoch. A day
    /// after the statement's end none is awaited, because they may all be gone for good.
    pub fn awaited_at(&self, now_nano: i64) -> impl Iterator<Item = &str> {
        let is_overdue = self
            .time()
            .is_some_and(|time| now_nano.saturating_sub(time.to) >= DAY);
        let awaited = self
            .reporting
            .iter()
            .filter(move |reporting| reporting.is_awaited && !is_overdue);
        awaited.map(|reporting| reporting.collector.as_str())
    }
}
