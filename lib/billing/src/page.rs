//! A statement as a page to print.

use crate::money::shortened;
use crate::statement::Statement;
use crate::terms::unit_name;
use std::fmt::Write;

/// Decimals of a quantity that people see.
const DECIMALS: u8 = 6;
/// Nothing is fetched from anywhere, so that the page looks alike for ever.
const STYLE: &str = include_str!("page.css");

/// Characters that mean something in HTML, as what they look like.
fn plain(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => plain.push_str("&amp;"),
            '<' => plain.push_str("&lt;"),
            '>' => plain.push_str("&gt;"),
            '"' => plain.push_str("&quot;"),
            '\'' => plain.push_str("&#39;"),
            // Invisible ones could turn the text around.
            other if other.is_control() || is_direction(other) => plain.push('\u{fffd}'),
            other => plain.push(other),
        }
    }
    plain
}

fn is_direction(character: char) -> bool {
    matches!(character, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The first ten characters and the hour and minute of a moment.
fn when(moment: &str) -> String {
    let (day, time) = moment.split_once('T').unwrap_or((moment, ""));
    format!("{day} {}", time.get(..8).unwrap_or_default())
}

/// The page; `state` says how far the statement has come. Whatever a statement says is text in it, and never markup.
pub fn page(statement: &Statement, state: &str) -> String {
    let title = plain(&format!(
        "Statement {}/{}/{}",
        statement.issuer, statement.tariff, statement.number
    ));
    let mut rows = String::new();
    let mut row = |number: String, name: &str, [quantity, per, price, amount]: [&str; 4]| {
        let cells = [quantity, per, price, amount].map(|text| format!("<td>{}</td>", plain(text)));
        // Writing to a string cannot fail.
        let _ = writeln!(
            rows,
            "<tr><td>{number}</td><th>{}</th>{}</tr>",
            plain(name),
            cells.concat()
        );
    };
    for line in &statement.lines {
        let quantity = shortened(&line.quantity, DECIMALS);
        let values = [quantity.as_str(), unit_name(line.per), &line.price, &line.amount];
        let mut name = line.name.clone();
        if statement
            .lines
            .iter()
            .any(|other| other.tariff_version != line.tariff_version)
        {
            name += &format!(", from {}", when(&line.since));
        }
        if line.lowest != line.highest {
            name += &format!(" (may be {} to {})", line.lowest, line.highest);
        }
        row(line.number.to_string(), &name, values);
    }
    let mut number = statement.lines.len();
    let mut next = || {
        number += 1;
        number.to_string()
    };
    for one in &statement.corrections {
        let name = format!(
            "Correction of statement {}, line {}: {}",
            one.statement, one.line, one.name
        );
        row(next(), &name, ["", "", "", &one.amount]);
    }
    for extra in &statement.extras {
        let name = format!("{} (not computed from the ledger)", extra.text);
        row(next(), &name, ["", "", "", &extra.amount]);
    }
    if statement.rounding != "0" {
        let by = format!("({})", shortened(&statement.rounding, DECIMALS));
        row(String::new(), "Rounding, included above", ["", "", "", &by]);
    }
    let excluded = String::from_iter(
        statement
            .exclusions_in_words()
            .map(|words| format!("<p>{}\n", plain(&words))),
    );
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{title}</title>\n<style>{STYLE}</style>\n<h1>{title}</h1>\n<dl>\n<dt>Issued by<dd>{}\n<dt>For<dd>{}\n\
         <dt>Period<dd>{} to {} UTC\n<dt>State<dd>{}\n</dl>\n<table>\n<thead><tr><th>#<th>Line<th>Quantity<th>Per<th>Price<th>Amount</tr></thead>\n<tbody>\n{rows}</tbody>\n\
         <tfoot><tr><td><th>Total<td><td><td>{}<td>{}</tr></tfoot>\n</table>\n{excluded}<p>Computed from the ledger as of height {}, from {}. Every actor \
         computes the same: <code>e2l statement show {}/{}/{}</code>\n<p class=\"digest\">Digest {}\n</html>\n",
        plain(&statement.issuer),
        plain(&statement.customer),
        when(&statement.since),
        when(&statement.until),
        plain(state),
        plain(&statement.currency),
        plain(&statement.total),
        statement.height,
        statement.events_in_words(),
        plain(&statement.issuer),
        plain(&statement.tariff),
        statement.number,
        statement.digest(),
    )
}
