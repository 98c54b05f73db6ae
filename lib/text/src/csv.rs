//! CSV according to RFC 4180. Untrusted text is escaped, so that spreadsheets do not run it as a formula and
//! terminals do not interpret it.

use crate::terminal::{sanitise, sanitise_json};
use serde_json::Value;
use std::borrow::Cow;

/// Returns the header line, with its line ending.
pub fn csv_header(columns: &[&str]) -> String {
    line(columns.iter().map(|column| Cow::Borrowed(*column)))
}

/// Returns the [line](csv_line) of one JSON object.
pub fn csv_row(columns: &[&str], object: &Value) -> String {
    csv_line(&Vec::from_iter(columns.iter().map(|column| &object[column])))
}

/// Returns a line of values. Strings are sanitised, `null` is empty, and arrays and objects are written as JSON.
pub fn csv_line(values: &[&Value]) -> String {
    line(values.iter().map(|value| match value {
        Value::Null => Cow::Borrowed(""),
        Value::String(text) => harmless(text),
        other => sanitise_json(&other.to_string()).into_owned().into(),
    }))
}

/// Sanitises a string, and prefixes an apostrophe if a spreadsheet would take it for a formula.
fn harmless(text: &str) -> Cow<'_, str> {
    let clean = sanitise(text);
    if is_formula(text) || is_formula(&clean) {
        return Cow::Owned(format!("'{clean}"));
    }
    clean
}

/// Whether a spreadsheet would evaluate the cell. Some skip leading blanks, and some accept the full-width
/// forms of the signs.
fn is_formula(text: &str) -> bool {
    let begins = |text: &str, signs: &[char]| text.starts_with(signs);
    let rest = text.trim_start();
    let signs = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    begins(text, &['\t', '\r', '\n']) || (begins(rest, &signs) && !is_number(rest))
}

/// Whether the text is a plain number, such as `-5` or `+1.5e3`.
fn is_number(text: &str) -> bool {
    // `parse` alone would also accept words such as `-inf`.
    let is_part = |c: char| c.is_ascii_digit() || "+-.eE".contains(c);
    text.chars().all(is_part) && text.parse::<f64>().is_ok()
}

fn line<'a>(fields: impl Iterator<Item = Cow<'a, str>>) -> String {
    Vec::from_iter(fields.map(quote)).join(",") + "\r\n"
}

fn quote(field: Cow<'_, str>) -> Cow<'_, str> {
    let is_special = |byte: u8| matches!(byte, b',' | b'"' | b'\n' | b'\r');
    if field.bytes().any(is_special) || field.starts_with(' ') || field.ends_with(' ') {
        return format!("\"{}\"", field.replace('"', "\"\"")).into();
    }
    field
}
