//! `journal.csv`: one row for each bill in the directory that is not cancelled.

use super::path_of;
use crate::commands::billing::live_reader;
use crate::error::CliResult;
use crate::files::replace::replace_file;
use crate::output::{csv_header, csv_row};
use crate::session::Session;
use e2l_billing::contract::IssuedTax;
use e2l_billing::{Exact, Pricing, Record, Sums, decimals_of, exact, fixed, parse_exact};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const FIRST_COLUMNS: [&str; 9] = [
    "statement",
    "customer",
    "file",
    "date",
    "due",
    "first_day",
    "last_day",
    "currency",
    "net",
];

/// Returns the title of a tax's column, such as `tax VAT 19%`.
fn column_of(tax: &IssuedTax) -> String {
    format!(
        "tax {} {}%",
        tax.name,
        exact(&parse_exact(&tax.percent).unwrap_or_default())
    )
}

pub async fn write(session: &Session, records: &[Record], directory: &Path) -> CliResult<()> {
    let (live, mut rows, mut columns) = (live_reader(session)?, Vec::new(), BTreeSet::new());
    for record in records {
        for number in record.valid_before(u32::MAX) {
            let path = path_of(directory, record, number);
            let found = record.issued(number).filter(|_| path.exists());
            let Some(((issued, _), dates)) = found.and_then(|found| Some((found, record.dates(number)?)))
            else {
                continue;
            };
            let taxes = match record.is_account() {
                true => issued.taxes.clone(),
                false => {
                    let evidence = live.of(&record.name).issued(record, number).await?;
                    Pricing::of(&evidence).statement().issued_taxes().collect()
                }
            };
            let mut row = json!({
                "statement": format!("{}/{number}", record.name), "customer": record.exchange.customer,
                "file": path.file_name().map(|name| name.to_string_lossy()), "date": dates.issued, "due": dates.due,
                "first_day": dates.first, "last_day": dates.last, "currency": record.exchange.currency,
                "net": Sums::of(&issued.total, &taxes).net, "total": issued.total,
            });
            let mut amounts = BTreeMap::<_, Exact>::new();
            for tax in &taxes {
                *amounts.entry(column_of(tax)).or_default() += parse_exact(&tax.amount).unwrap_or_default();
            }
            for (column, amount) in amounts {
                row[&column] = fixed(&amount, decimals_of(&issued.total)).into();
                columns.insert(column);
            }
            rows.push(((dates.last, &record.name, number), row));
        }
    }
    rows.sort_by(|(one, _), (other, _)| one.cmp(other));
    let columns = Vec::from_iter(
        FIRST_COLUMNS
            .into_iter()
            .chain(columns.iter().map(String::as_str))
            .chain(["total"]),
    );
    let text = csv_header(&columns) + &String::from_iter(rows.iter().map(|(_, row)| csv_row(&columns, row)));
    replace_file(&directory.join("journal.csv"), text.as_bytes())
}
