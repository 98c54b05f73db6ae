//! A statement as a page to print.

use crate::statement::Statement;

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

/// The page; `state` says how far the statement has come. Whatever a statement says is text in it, and never markup.
pub fn page(statement: &Statement, state: &str) -> String {
    let title = plain(&format!(
        "Statement {}/{}/{}",
        statement.issuer, statement.tariff, statement.number
    ));
    let rows = String::from_iter(statement.rows().iter().map(|row| {
        let cells =
            [&row.quantity, row.per, &row.price, &row.amount].map(|text| format!("<td>{}</td>", plain(text)));
        let number = row.number.map(|number| number.to_string()).unwrap_or_default();
        format!(
            "<tr><td>{number}</td><th>{}</th>{}</tr>\n",
            plain(&row.text),
            cells.concat()
        )
    }));
    let notes = String::from_iter(statement.notes().iter().map(|note| {
        format!(
            "<p class=\"{}\">{}\n",
            if note.is_warning { "warning" } else { "remark" },
            plain(&note.text)
        )
    }));
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{title}</title>\n<style>{STYLE}</style>\n<h1>{title}</h1>\n<dl>\n<dt>Issued by<dd>{}\n<dt>For<dd>{}\n\
         <dt>Period<dd>{}\n<dt>State<dd>{}\n</dl>\n<table>\n<thead><tr><th>#<th>Line<th>Quantity<th>Per<th>Price<th>Amount</tr></thead>\n<tbody>\n{rows}</tbody>\n\
         <tfoot><tr><td><th>Total<td><td><td>{}<td>{}</tr></tfoot>\n</table>\n{notes}<p>Computed from the ledger as of height {}. Every actor \
         computes the same: <code>e2l statement show {}/{}/{}</code>\n<p class=\"digest\">Digest {}\n</html>\n",
        plain(&statement.issuer),
        plain(&statement.customer),
        plain(&statement.period_in_words()),
        plain(state),
        plain(&statement.currency),
        plain(&statement.total),
        statement.height,
        plain(&statement.issuer),
        plain(&statement.tariff),
        statement.number,
        statement.digest(),
    )
}
