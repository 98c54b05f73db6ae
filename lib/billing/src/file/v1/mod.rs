//! A bill of version 1. A verifier writes its page again and compares the bytes, so it never changes,
//! and shares no markup or sentence with other code. No new bill uses it.

mod proofs;
mod text;

pub use proofs::unpack;

use crate::statement::Statement;
use crate::tariff::record::Record;
use billing_terms::{Calendar, Party};
use e2l_usage::DAY;
use text::{Row, Text, group_name};

/// Writes the visible part of a bill. Each line of the HTML has at most one table row.
pub fn page(statement: &Statement, record: &Record) -> String {
    let text = Text(statement);
    let issued = record.issued(statement.number).map(|(_, said)| said.time_nano);
    let (kind, banner) = match (issued, record.cancelled(statement.number), &statement.invoice) {
        (None, ..) => ("Draft", "This is a draft. It has not been issued."),
        (_, Some(_), _) => (
            "Cancelled statement",
            "Its issuer has cancelled this statement. Do not pay it.",
        ),
        _ if statement.issuer == statement.customer => (
            "Internal statement",
            "Its issuer bills itself. No customer has agreed to these prices.",
        ),
        (_, _, Some(_)) => ("Invoice", ""),
        (_, _, None) => ("Statement", ""),
    };
    let invoice = statement.invoice.as_ref();
    let date = issued.map(|nano| format!("{:.10}", text.calendar().show(nano)));
    let due = date
        .as_deref()
        .zip(invoice)
        .filter(|_| banner.is_empty())
        .and_then(|(date, invoice)| days_later(date, invoice.due_days));
    let facts = [
        ("Number", Some(statement.name())),
        ("Date", date),
        ("Due date", due.clone()),
        ("Period", Some(text.period_in_words())),
    ];
    let facts = String::from_iter(
        facts
            .into_iter()
            .filter_map(|(title, text)| Some(format!("<dt>{title}<dd>{}\n", escaped(&text?)))),
    );
    let payment = invoice
        .and_then(|invoice| invoice.payment.as_deref())
        .filter(|_| banner.is_empty());
    let services = statement.services.iter().map(|one| {
        format!(
            "<tr><th>{}<td>{}\n",
            escaped(group_name(&one.group)),
            escaped(&one.amount)
        )
    });
    let notes = text
        .warnings()
        .into_iter()
        .map(|text| paragraph("warning", &text));
    let notes = notes.chain(text.remarks().into_iter().map(|text| paragraph("remark", &text)));
    format!(
        include_str!("page.html"),
        style = include_str!("style.css"),
        kind = kind,
        facts = facts,
        name = escaped(&statement.name()),
        banner = paragraph("banner", banner),
        seller = party("From", &statement.issuer, invoice.map(|invoice| &invoice.seller)),
        buyer = party(
            "Bill to",
            &statement.customer,
            invoice.map(|invoice| &invoice.buyer)
        ),
        amount = paragraph(
            "amount",
            &format!(
                "{} {}{}",
                statement.total,
                statement.currency,
                due.map(|day| format!(" due on {day}")).unwrap_or_default()
            )
        ),
        payment = paragraph("payment", payment.unwrap_or_default()),
        rows = String::from_iter(text.rows().iter().map(row)),
        sums = String::from_iter(
            text.sums()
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
        network = statement.network,
        digest = statement.digest(),
    )
}

/// Adds days to a date such as `2026-12-01`. It uses UTC, where all days are equally long.
fn days_later(date: &str, days: u16) -> Option<String> {
    let utc = Calendar::default();
    Some(format!(
        "{:.10}",
        utc.show(utc.day(date)?.checked_add(i64::from(days) * DAY)?)
    ))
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
