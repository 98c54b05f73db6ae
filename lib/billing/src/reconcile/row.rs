//! Rows of another system's bill.

use crate::money::{Exact, exact, parse};
use e2l_reader::{nano_of, rfc3339};
use e2l_usage::Interval;
use serde::{Deserialize, Serialize};

/// Another system's bill.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bill {
    /// Its rows.
    pub rows: Vec<BilledRow>,
    /// How precisely they are written.
    pub precision: Precision,
}

/// How far a bill's numbers may differ from the true ones without a mistake.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Precision {
    /// Decimals of its amounts.
    pub amount: u8,
    /// Decimals of its quantities. Without any they are exact, unless their unit is by the second.
    pub quantity: u8,
    /// Whether it knows the start and the end of a run only to the second.
    pub whole_seconds: bool,
}

impl Precision {
    /// Allows for no rounding but that of a fraction which has no end.
    pub const EXACT: Self = Self {
        amount: 6,
        quantity: 6,
        whole_seconds: false,
    };
}

/// One row of a bill: some usage of a container, or another amount.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(into = "WrittenRow", try_from = "WrittenRow")]
pub struct BilledRow {
    /// Its number in the file, as a spreadsheet shows it.
    pub row: u64,
    /// The container's id, its beginning, or its name; empty for another amount.
    pub container: String,
    /// The line of the tariff, where there are several.
    pub line: Option<String>,
    /// From when to when it is billed.
    pub time: Option<Interval>,
    /// How much of the line's unit.
    pub quantity: Option<Exact>,
    /// Price of a unit.
    pub price: Option<Exact>,
    /// The amount that the row charges.
    pub amount: Exact,
}

/// A row as files have it: numbers and times as text.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenRow {
    row: u64,
    container: String,
    line: Option<String>,
    since: Option<String>,
    until: Option<String>,
    quantity: Option<String>,
    price: Option<String>,
    amount: String,
}

impl From<BilledRow> for WrittenRow {
    fn from(row: BilledRow) -> Self {
        Self {
            row: row.row,
            container: row.container,
            line: row.line,
            since: row.time.map(|time| rfc3339(time.from)),
            until: row.time.map(|time| rfc3339(time.to)),
            quantity: row.quantity.as_ref().map(exact),
            price: row.price.as_ref().map(exact),
            amount: exact(&row.amount),
        }
    }
}

impl TryFrom<WrittenRow> for BilledRow {
    type Error = String;

    fn try_from(row: WrittenRow) -> Result<Self, String> {
        let number = |text: &str| parse(text).ok_or_else(|| format!("`{text}` is not a decimal number"));
        let moment = |text: &String| nano_of(text).ok_or_else(|| format!("`{text}` is not a moment"));
        let since = row.since.as_ref().map(moment).transpose()?;
        let until = row.until.as_ref().map(moment).transpose()?;
        Ok(Self {
            row: row.row,
            container: row.container,
            line: row.line,
            time: since.zip(until).map(|(from, to)| Interval::new(from, to)),
            quantity: row.quantity.as_deref().map(number).transpose()?,
            price: row.price.as_deref().map(number).transpose()?,
            amount: number(&row.amount)?,
        })
    }
}
