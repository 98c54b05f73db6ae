//! Prints a command's results in one of the four output formats.

use crate::error::{CliError, CliResult};
use crate::output::style::Terminal;
use crate::output::table::Table;
use e2l_text::{Format, csv_header, csv_row, sanitise_json};
use serde::Serialize;
use serde_json::Value;
use std::borrow::Borrow;
use std::io::{BufWriter, Write};

/// Parses the value of `E2L_OUTPUT`. An empty value counts as unset.
///
/// # Errors
/// The value is not a format.
pub(crate) fn format_from_variable(value: Option<&str>) -> CliResult<Option<Format>> {
    let Some(text) = value.filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    clap::ValueEnum::from_str(text, true).map(Some).map_err(|_| {
        CliError::usage(
            format!("E2L_OUTPUT is `{text}`"),
            "set it to table, json, jsonl or csv",
        )
    })
}

/// A command's results, ready to be printed in any [`Format`].
pub struct Listing<'a, T> {
    /// The fields of an item that CSV shows, in order.
    pub columns: &'a [&'a str],
    /// The items, for JSON and CSV.
    pub items: &'a [T],
    /// The same items as a table.
    pub table: Table,
}

impl<T: Serialize> Listing<'_, T> {
    /// Writes a list to standard output.
    ///
    /// # Errors
    /// Standard output cannot be written.
    pub fn print(&self, format: Format) -> CliResult<()> {
        print_list(format, self.columns, self.items, || &self.table)
    }

    /// Like [`print`](Self::print), but JSON shows a single item as an object rather than an array.
    ///
    /// # Errors
    /// Standard output cannot be written.
    pub fn print_one(&self, format: Format) -> CliResult<()> {
        match (format, self.items) {
            (Format::Json, [one]) => Ok(std::io::stdout().write_all(json(one, true)?.as_bytes())?),
            _ => self.print(format),
        }
    }
}

/// Writes a list to standard output, as [`Listing`] does. Items are serialised one at a time, and the table
/// is built only for the table format.
///
/// # Errors
/// Standard output cannot be written.
pub fn print_list<T: Borrow<Table>>(
    format: Format,
    columns: &[&str],
    items: impl IntoIterator<Item: Serialize>,
    table: impl FnOnce() -> T,
) -> CliResult<()> {
    let mut out = BufWriter::new(std::io::stdout().lock());
    match format {
        Format::Table => {
            for line in table().borrow().lines(Terminal::stdout()) {
                out.write_all(line.as_bytes())?;
            }
        }
        Format::Json => write_json_list(&mut out, items)?,
        Format::Jsonl => {
            for item in items {
                out.write_all(json(&item, false)?.as_bytes())?;
            }
        }
        Format::Csv => {
            out.write_all(csv_header(columns).as_bytes())?;
            for item in items {
                let object = serde_json::to_value(item).map_err(unwritable)?;
                out.write_all(csv_row(columns, &object).as_bytes())?;
            }
        }
    }
    Ok(out.flush()?)
}

/// Writes one value that a script will use: bare, or in another format than the table as the field `name`.
///
/// # Errors
/// Standard output cannot be written.
pub fn print_value(format: Format, name: &str, value: &str) -> CliResult<()> {
    if format == Format::Table {
        return Ok(writeln!(std::io::stdout(), "{value}")?);
    }
    Listing {
        columns: &[name],
        items: &[serde_json::json!({ name: value })],
        table: Table::new([]),
    }
    .print_one(format)
}

/// Writes one result as a line of JSON. In CSV it has a row for each value within it, with a path such as `claim.events.0.action`.
///
/// # Errors
/// Standard output cannot be written.
pub fn print_object(format: Format, object: &Value) -> CliResult<()> {
    if format != Format::Csv {
        return Ok(std::io::stdout().write_all(json(object, false)?.as_bytes())?);
    }
    let mut fields = Vec::new();
    flatten("", object, &mut fields);
    print_csv(&["field", "value"], fields)
}

/// Writes a list to standard output as CSV.
///
/// # Errors
/// Standard output cannot be written.
pub fn print_csv(columns: &[&str], items: impl IntoIterator<Item: Serialize>) -> CliResult<()> {
    print_list(Format::Csv, columns, items, || Table::new([]))
}

fn flatten(path: &str, value: &Value, fields: &mut Vec<Value>) {
    let mut within = |name: &dyn std::fmt::Display, value| {
        flatten(
            &format!("{path}{}{name}", if path.is_empty() { "" } else { "." }),
            value,
            fields,
        );
    };
    match value {
        Value::Object(object) => object.iter().for_each(|(name, value)| within(name, value)),
        Value::Array(list) => list
            .iter()
            .enumerate()
            .for_each(|(place, value)| within(&place, value)),
        _ => fields.push(serde_json::json!({ "field": path, "value": value })),
    }
}

fn write_json_list(out: &mut impl Write, items: impl IntoIterator<Item: Serialize>) -> CliResult<()> {
    let mut is_empty = true;
    for item in items {
        out.write_all(if is_empty { b"[" } else { b"," })?;
        for line in json(&item, true)?.lines() {
            write!(out, "\n  {line}")?;
        }
        is_empty = false;
    }
    Ok(out.write_all(if is_empty { b"[]\n" } else { b"\n]\n" })?)
}

fn json<T: Serialize + ?Sized>(item: &T, pretty: bool) -> CliResult<String> {
    let made = if pretty {
        serde_json::to_string_pretty(item)
    } else {
        serde_json::to_string(item)
    };
    Ok(sanitise_json(&made.map_err(unwritable)?).into_owned() + "\n")
}

fn unwritable(error: serde_json::Error) -> CliError {
    CliError::usage(
        format!("cannot write the result as JSON: {error}"),
        "use `-o table`, and report this as a defect",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_list_that_is_written_item_by_item_looks_like_one_written_whole() {
        for items in [vec![], vec![json!({ "a": [1, "x\ny"] }), json!(2), json!({})]] {
            let mut written = Vec::new();
            write_json_list(&mut written, &items).unwrap();
            assert_eq!(String::from_utf8(written).unwrap(), json(&items, true).unwrap());
        }
    }
}
