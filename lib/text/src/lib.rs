//! Text for terminals and spreadsheets.
//!
//! Names and labels on the ledger are chosen by other actors, so they are untrusted. [`sanitise`] escapes what a
//! terminal would interpret, [`quoted`] also bounds the length, and [`csv_row`] also defuses spreadsheet formulas.
//! `e2l`, exports and local networks share these rules, and the names of the output [`Format`]s.
//!
//! ```
//! assert_eq!(e2l_text::sanitise("web\x1b[2J"), r"web\u{1b}[2J");
//!
//! let row = serde_json::json!({ "name": "=1+1", "exit_code": 0 });
//! assert_eq!(e2l_text::csv_row(&["name", "exit_code"], &row), "'=1+1,0\r\n");
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod csv;
mod format;
mod terminal;

pub use csv::{csv_header, csv_line, csv_row};
pub use format::Format;
pub use terminal::{
    INDENT, bytes, display_width, fit, fit_name, quoted, sanitise, sanitise_json, sanitise_message,
    shell_quote, short_id, wrapped,
};
