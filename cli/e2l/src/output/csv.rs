//! CSV as RFC 4180 has it, for spreadsheets too: other people's text is neither a formula there nor moves a terminal's cursor.

use crate::output::text::{sanitise, sanitise_json};
use serde_json::Value;
use std::borrow::Cow;

/// The line of column names.
pub fn csv_header(columns: &[&str]) -> String {
    line(columns.iter().map(|column| (*column).to_owned()))
}

/// One object's line: texts made harmless, numbers as they are, `null` empty, lists and objects as JSON.
pub fn csv_row(columns: &[&str], object: &Value) -> String {
    line(columns.iter().map(|column| match object.get(column) {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => harmless(text).into_owned(),
        Some(other) => sanitise_json(&other.to_string()).into_owned(),
    }))
}

/// A text as the table shows it, with an apostrophe before what a spreadsheet would take for a formula.
fn harmless(text: &str) -> Cow<'_, str> {
    let clean = sanitise(text);
    if is_formula(text) || is_formula(&clean) {
        return Cow::Owned(format!("'{clean}"));
    }
    clean
}

/// Whether a spreadsheet would compute a cell. Some skip blanks before it, and some take the wide forms of the signs.
fn is_formula(text: &str) -> bool {
    let begins = |text: &str, signs: &[char]| text.starts_with(signs);
    let rest = text.trim_start();
    let signs = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    begins(text, &['\t', '\r', '\n']) || (begins(rest, &signs) && !is_number(rest))
}

/// A plain number, such as `-5` or `+1.5e3`.
fn is_number(text: &str) -> bool {
    // `parse` takes words as well: `-inf`.
    let is_part = |c: char| c.is_ascii_digit() || "+-.eE".contains(c);
    text.chars().all(is_part) && text.parse::<f64>().is_ok()
}

fn line(fields: impl Iterator<Item = String>) -> String {
    let fields: Vec<String> = fields.map(|field| quote(&field)).collect();
    format!("{}\r\n", fields.join(","))
}

fn quote(field: &str) -> String {
    if field.contains([',', '"', '\n', '\r']) || field.starts_with(' ') || field.ends_with(' ') {
        return format!("\"{}\"", field.replace('"', "\"\""));
    }
    field.to_owned()
}
