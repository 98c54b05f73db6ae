//! Writes the page of a new bill: one HTML file that is both an invoice and its proof (docs/spec/billing.md, "Files").
//!
//! The HTML depends only on the embedded statement file, and on the tariff's messages that the statement file
//! proves. A verifier therefore writes the bill again, and compares the bytes. So any change of the markup,
//! the style or a sentence after a release needs a new version of the file format.

use super::StatementFile;
use crate::statement::Statement;
use crate::statement::text::{Row, days_later};
use crate::tariff::record::Record;
use billing_terms::Party;

const STYLE: &str = include_str!("bill.css");

/// Writes the visible part of a bill. Each line of the HTML has at most one table row. `revised_total` is the
/// lower total that later blocks give, if any.
pub fn page(file: &StatementFile, record: &Record, revised_total: Option<&str>) -> String {
    let (statement, invoice) = (&file.statement, file.statement.invoice.as_ref());
    let buyer = match statement.account {
        Some(_) => file.buyer.as_ref().and_then(|buyer| buyer.value.party()),
        None => invoice.map(|invoice| invoice.buyer.clone()),
    };
    let issued = record.issued(statement.number).map(|(_, said)| said.time_nano);
    let (kind, banner) = match (
        issued,
        record.cancelled(statement.number),
        invoice.and(buyer.as_ref()),
    ) {
        (None, ..) => ("Draft", "This is a draft. It has not been issued."),
        (_, Some(_), _) => (
            "Cancelled statement",
            "Its issuer has cancelled this statement. Do not pay it.",
        ),
        _ if statement.issuer == statement.customer && statement.account.is_none() => (
            "Internal statement",
            "Its issuer bills itself. No customer has agreed to these prices.",
        ),
        (_, _, Some(_)) => ("Invoice", ""),
        (_, _, None) => ("Statement", ""),
    };
    let date = issued.map(|nano| format!("{:.10}", statement.calendar().show(nano)));
    let due = date
        .as_deref()
        .zip(invoice)
        .filter(|_| banner.is_empty() && !statement.total.starts_with('-'))
        .and_then(|(date, invoice)| days_later(date, invoice.due_days));
    let facts = [
        ("Number", Some(statement.name())),
        ("Date", date),
        ("Due date", due.clone()),
        ("Period", Some(statement.period_in_words())),
    ];
    let facts = String::from_iter(
        facts
            .into_iter()
            .filter_map(|(title, text)| Some(format!("<dt>{title}<dd>{}\n", escaped(&text?)))),
    );
    let payment = invoice
        .and_then(|invoice| invoice.payment.as_deref())
        .filter(|_| due.is_some());
    let services = statement.services.iter().map(|one| {
        format!(
            "<tr><th>{}<td>{}\n",
            escaped(&one.group.to_string()),
            escaped(&one.amount)
        )
    });
    let notes = statement
        .notes()
        .into_iter()
        .map(|note| paragraph(if note.is_warning { "warning" } else { "remark" }, &note.text));
    format!(
        r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{kind} {name}</title>
<style>
{STYLE}</style>
<h1>{kind}</h1>
{banner}<dl>
{facts}</dl>
<div class="parties">
{seller}{buyer}</div>
{amount}{payment}<table class="lines">
<thead><tr><th>#<th>Description<th>Quantity<th>Unit price<th>Amount
<tbody>
{rows}<tbody class="sums">
{sums}</table>
{services}{notes}<footer>
<h2>Check this bill yourself</h2>
<p>This file carries the events and the agreed tariff that its usage and fees are computed from, with proofs that the ledger has them. Open <code>verify.html</code> from a release of event2ledger, and drop this file on it. Do not take that page from the sender of this bill. The first time, it asks for the network's fingerprint: give the one that you got when you signed up. <code>e2l verify</code> makes the same check.
<p class="digest">Statement {digest}
</footer>
"#,
        name = escaped(&statement.name()),
        banner = paragraph("banner", banner)
            + &paragraph("banner", &later_changes(statement, record, revised_total)),
        seller = party("From", &statement.issuer, invoice.map(|invoice| &invoice.seller)),
        buyer = party("Bill to", &statement.customer, buyer.as_ref()),
        amount = paragraph(
            "amount",
            &format!(
                "{} {}{}",
                statement.total,
                statement.currency,
                due.map(|day| format!(" due on {day}")).unwrap_or_default()
            )
        ),
        payment = String::from_iter(payment.map(|text| format!(
            "<div class=\"payment\"><h2>The issuer's note on payment</h2>{}</div>\n",
            escaped(text)
        ))),
        rows = String::from_iter(statement.rows().iter().map(row)),
        sums = String::from_iter(
            statement
                .sums()
                .into_iter()
                .map(|sum| row(&Row { number: None, ..sum }))
        ),
        services = match statement.services.is_empty() {
            true => String::new(),
            false => format!(
                "<table class=\"services\">\n<thead><tr><th>Usage and fees by service<th>Before tax\n<tbody>\n{}</table>\n",
                String::from_iter(services)
            ),
        },
        notes = String::from_iter(notes),
        digest = statement.digest(),
    )
}

/// Says that the statement is too high, corrected or disputed. Empty if it is none of these.
fn later_changes(statement: &Statement, record: &Record, revised_total: Option<&str>) -> String {
    let is_disputed = record
        .state(statement.number)
        .is_some_and(|state| !state.disputed.is_empty());
    let sentences = [
        revised_total.map(|total| {
            format!(
                "This statement is too high: by later events it comes to {total} {}.",
                statement.currency
            )
        }),
        record
            .corrected_by(statement.number)
            .map(|later| format!("Statement {later} corrects this one.")),
        is_disputed.then(|| "The customer disputes this statement.".to_owned()),
    ];
    Vec::from_iter(sentences.into_iter().flatten()).join(" ")
}

/// Writes the address block of the seller or the buyer. The issuer chooses the legal details freely, so the
/// actor's name on the ledger is always shown with them.
fn party(title: &str, actor: &str, legal: Option<&Party>) -> String {
    let name = legal.map_or(actor, |party| &party.name);
    let details = legal.into_iter().flat_map(|party| {
        let tax_number = party
            .tax_number
            .iter()
            .map(|number| format!("Tax number {number}"));
        party
            .address
            .iter()
            .cloned()
            .chain(tax_number)
            .chain([format!("On the ledger: {actor}")])
    });
    let details = String::from_iter(details.map(|line| format!("<br>{}", escaped(&line))));
    format!("<div><h2>{title}</h2><b>{}</b>{details}</div>\n", escaped(name))
}

fn row(row: &Row) -> String {
    let number = row.number.map(|number| number.to_string()).unwrap_or_default();
    let [text, quantity, price, amount] =
        [&row.text, &row.quantity, &row.price, &row.amount].map(|text| escaped(text));
    let plural = if row.per.is_empty() || quantity == "1" {
        ""
    } else {
        "s"
    };
    format!(
        "<tr><td>{number}<th>{text}<td>{quantity} <small>{}{plural}</small><td>{price}<td>{amount}\n",
        row.per
    )
}

/// Writes a paragraph with a CSS class, or nothing if the text is empty.
fn paragraph(class: &str, text: &str) -> String {
    match text {
        "" => String::new(),
        _ => format!("<p class=\"{class}\">{}</p>\n", escaped(text)),
    }
}

/// Escapes text for HTML. Control characters could reverse or hide text, so they are replaced.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
                escaped.push('\u{fffd}')
            }
            other if other.is_control() => escaped.push('\u{fffd}'),
            other => escaped.push(other),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_due_date_counts_calendar_days() {
        assert_eq!(days_later("2028-02-15", 14).unwrap(), "2028-02-29");
        assert_eq!(days_later("2026-12-31", 0).unwrap(), "2026-12-31");
    }
}
