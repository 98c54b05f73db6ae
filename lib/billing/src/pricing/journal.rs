//! What a bookkeeper takes from an issued statement.

use super::parties::invoice;
use crate::money::{Exact, decimals_of, fixed, number};
use crate::statement::Rules;
use crate::statement::text::days_later;
use crate::tariff::record::Record;
use billing_terms::{Issued, IssuedTax};
use serde::Serialize;

/// A statement's sums, as decimal numbers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Sums {
    /// The total before taxes.
    pub net: String,
    /// The sum of the taxes.
    pub tax: String,
    /// The amount due.
    pub total: String,
}

impl Sums {
    /// Splits a total that includes these taxes.
    pub fn of(total: &str, taxes: &[IssuedTax]) -> Self {
        let tax: Exact = taxes.iter().map(|tax| number(&tax.amount)).sum();
        Self {
            net: fixed(&(number(total) - &tax), decimals_of(total)),
            tax: fixed(&tax, decimals_of(total)),
            total: total.to_owned(),
        }
    }
}

/// A statement's days in its time zone, each written like `2026-12-01`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Dates {
    /// The day of issue.
    pub issued: String,
    /// The due date, if it is an invoice that asks for payment.
    pub due: Option<String>,
    /// The first day of its period.
    pub first: String,
    /// The last day of its period.
    pub last: String,
}

impl Record {
    /// Returns the dates of an issued statement; `None` if there is none, or this release cannot compute it.
    pub fn dates(&self, number: u32) -> Option<Dates> {
        let (
            (
                Issued {
                    since_nano,
                    until_nano,
                    rules,
                    total,
                    ..
                },
                said,
            ),
            versions,
        ) = (self.issued(number)?, self.agreed(number).ok()?);
        let last = versions
            .iter()
            .rfind(|terms| terms.from < terms.until.min(*until_nano))?;
        let day = |nano: i64| format!("{:.10}", last.calendar.show(nano));
        let invoice = invoice(Rules::of(*rules)?, &versions, &last.tariff);
        Some(Dates {
            issued: day(said.time_nano),
            due: invoice
                .filter(|_| !total.starts_with('-'))
                .and_then(|invoice| days_later(&day(said.time_nano), invoice.due_days)),
            first: day(*since_nano),
            last: day(until_nano - 1),
        })
    }
}
