//! A statement, as it is written.

use billing_terms::{Basis, Exclusion, Extra, Invoice, Issued, Unit};
use e2l_ledger::{Digest, Domain};
use e2l_reader::nano_of;
use e2l_usage::{DAY, Interval};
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
    /// The legal details in that version; omitted if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invoice: Option<Invoice>,
    /// The first moment that it bills, RFC 3339.
    pub since: String,
    /// The first moment after that.
    pub until: String,
    /// The tariff's time zone, and its POSIX rule; omitted for UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<(String, String)>,
    /// It is computed from the ledger as of this height.
    pub height: u64,
    /// By which version of the rules it is computed: [`RULES`](e2l_usage::RULES).
    pub rules: u32,
    /// Three capital letters.
    pub currency: String,
    /// One for each line of the tariff, and of each version that held.
    pub lines: Vec<Line>,
    /// The sum of the lines, divided by service: the largest first, and at most 20.
    pub services: Vec<ServiceAmount>,
    /// What has become known since about earlier statements.
    pub corrections: Vec<Correction>,
    /// What rounding has added to the exact amounts.
    pub rounding: String,
    /// Credits, discounts and one-time fees: not computed from the ledger.
    pub extras: Vec<Extra>,
    /// The sum of lines, corrections and extras.
    pub net: String,
    /// The tariff's taxes on that sum.
    pub taxes: Vec<TaxAmount>,
    /// The amount due with taxes, as a decimal in the currency of the tariff.
    pub total: String,
    /// How much of the lines and corrections is for usage that the record does not prove.
    pub uncertain: String,
    /// Run time that is not billed, because it was recorded too late.
    pub late: Vec<LateRun>,
    /// What the tariff's witnesses have recorded otherwise.
    pub contradictions: Vec<Contradiction>,
    /// Containers of the customer that were read.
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
    /// Which CPUs or memory that is; omitted for limits.
    #[serde(default, skip_serializing_if = "Basis::is_limits")]
    pub basis: Basis,
    /// How much of it is billed, exactly.
    pub quantity: String,
    /// Price of one unit.
    pub price: String,
    /// The quantity in each tier that has some; omitted if the line has one price.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tiers: Vec<TierPart>,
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
    /// Containers whose limit or request, which this line counts, has changed in this time.
    pub changed_limits: u64,
    /// Why lowest and highest differ.
    pub reasons: Vec<String>,
}

/// The part of a line's quantity that has one price.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TierPart {
    /// The month's quantity above which this price holds.
    pub above: String,
    /// How many units have it.
    pub quantity: String,
    /// Price of one unit; 0 for free ones.
    pub price: String,
}

/// One part of the sum of a statement's lines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ServiceAmount {
    /// What it is charged for.
    pub group: CostGroup,
    /// A decimal number.
    pub amount: String,
}

/// What a cost is allocated to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CostGroup {
    /// The containers of a service, such as `shop/db`.
    Service(String),
    /// The containers that belong to no service.
    NoService,
    /// The monthly fees.
    Fees,
    /// All groups that are too small to be listed.
    Others,
}

/// A tax on the net sum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TaxAmount {
    /// As the tariff calls it.
    pub name: String,
    /// Its rate.
    pub percent: String,
    /// Rounded half up.
    pub amount: String,
}

/// A part of a run that lies more than `late_days` before the block that first records the run, or that was reported after its period had closed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LateRun {
    /// Id of its container.
    pub container: String,
    /// The container's name.
    pub name: String,
    /// When the part begins, RFC 3339.
    pub since: String,
    /// When it ends.
    pub until: String,
}

/// A billed container that a witness has recorded otherwise, or not at all although it has watched the same host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contradiction {
    /// The witness, as `ACTOR/COLLECTOR`.
    pub witness: String,
    /// Id of the container.
    pub container: String,
    /// The container's name.
    pub name: String,
    /// For how long within this period they differ, a decimal number.
    pub seconds: String,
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
    /// Its name, and its invoice number: `ISSUER/TARIFF/NUMBER`.
    pub fn name(&self) -> String {
        format!("{}/{}/{}", self.issuer, self.tariff, self.number)
    }

    /// Its digest, which the issuer puts on the ledger.
    pub fn digest(&self) -> Digest {
        // Text, numbers and lists always have a form in JSON.
        let json = serde_json::to_vec(self).unwrap_or_default();
        Domain::Value.hash(&json)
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
            lines: u32::try_from(
                self.lines.len() + self.corrections.len() + self.extras.len() + self.taxes.len(),
            )
            .ok()?,
            corrects: self.corrections.iter().map(|one| one.statement).collect(),
            total: self.total.clone(),
            extras: self.extras.clone(),
            digest: self.digest().to_string(),
        })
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
