//! Rows of another system's bill.

use crate::money::{Exact, exact, parse};
use e2l_reader::{Interval, nano_of, rfc3339};
use serde::{Deserialize, Serialize};

/// One row of a bill: a run, or a correction of an earlier bill.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(into = "WrittenRow", try_from = "WrittenRow")]
pub struct BilledRow {
    /// Its number in the file, from 1 on.
    pub row: u64,
    /// The container's id, its beginning, or its name; empty for a correction.
    pub container: String,
    /// The line of the tariff, where there are several.
    pub line: Option<String>,
    /// From when to when the run is billed.
    pub time: Option<Interval>,
    /// How much of the line's unit.
    pub quantity: Option<Exact>,
    /// Price of a unit.
    pub price: Option<Exact>,
    /// What is to be paid.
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
