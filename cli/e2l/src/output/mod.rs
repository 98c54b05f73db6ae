//! What goes to standard output: tables for people, JSON and CSV for programs.

mod csv;
mod format;
mod moment;
mod said;
mod style;
mod table;
mod text;

pub use csv::{csv_header, csv_row};
pub use format::{Format, Listing, print_list};
pub use moment::{
    clock, from_local, parse_duration, parse_moment, parse_moment_in, short_stamp, span, stamp, to_local,
};
pub use said::say_line;
pub use style::{Style, Terminal};
pub use table::{Cell, Column, Layout, Table};
pub use text::{
    INDENT, bytes, display_width, fit, quoted, sanitise, sanitise_json, sanitise_message, shell_quote,
    short_id, wrapped,
};
