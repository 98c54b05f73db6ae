//! `journal.csv`: one row for each bill in the directory, and one that reverses it if it is cancelled.

use super::path_of;
use crate::commands::billing::live_reader;
use crate::error::CliResult;
use crate::files::replace::replace_file;
use crate::output::{csv_header, csv_row};
use crate::session::Session;
use e2l_billing::contract::{IssuedTax, TariffAction};
use e2l_billing::{Exact, Pricing, Record, Sums, decimals_of, exact, fixed, parse_exact};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const FIRST_COLUMNS: [&str; 10] = [
    "statement",
    "kind",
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
        for number in (1..).take(record.exchange.statements.len()) {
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
            let mut amounts = BTreeMap::<_, Exact>::new();
            for tax in &taxes {
                *amounts.entry(column_of(tax)).or_default() += parse_exact(&tax.amount).unwrap_or_default();
            }
            columns.extend(amounts.keys().cloned());
            let Sums { net, total, .. } = Sums::of(&issued.total, &taxes);
            amounts.extend(
                [("net", net), ("total", total)]
                    .map(|(column, amount)| (column.to_owned(), parse_exact(&amount).unwrap_or_default())),
            );
            let cancelled = record
                .said
                .iter()
                .find(|said| said.deed == TariffAction::Cancel { statement: number });
            let reversal = cancelled.map(|said| ("cancellation", record.day(said.time_nano), None));
            for (kind, date, due) in [("bill", dates.issued, dates.due)].into_iter().chain(reversal) {
                let mut row = json!({
                    "statement": format!("{}/{number}", record.name), "kind": kind, "customer": record.exchange.customer,
                    "file": path.file_name().map(|name| name.to_string_lossy()), "date": date, "due": due,
                    "first_day": dates.first, "last_day": dates.last, "currency": record.exchange.currency,
                });
                for (column, amount) in &amounts {
                    let amount = if kind == "bill" { amount.clone() } else { -amount };
                    row[column] = fixed(&amount, decimals_of(&issued.total)).into();
                }
                rows.push(((dates.last.clone(), &record.name, number), row));
            }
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
