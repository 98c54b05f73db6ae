//! What goes to standard output: tables for people, JSON and CSV for programs.

mod format;
mod moment;
pub(crate) mod progress;
mod stderr;
mod style;
mod table;

pub use e2l_text::{
    Format, INDENT, bytes, csv_header, csv_row, display_width, fit, quoted, sanitise, sanitise_json,
    sanitise_message, shell_quote, short_id, wrapped,
};
pub(crate) use format::format_from_variable;
pub use format::{Listing, print_csv, print_list, print_object, print_value};
pub use moment::{
    clock, from_local, parse_duration, parse_moment, parse_moment_in, short_stamp, span, stamp, to_local,
    whole_stamp,
};
pub use stderr::say_line;
pub use style::{Style, Terminal};
pub use table::{Cell, Column, Layout, Table};
