//! Tells which rows of an imported file are wrong.

use crate::output::{Style, quoted};
use crate::session::say_wrapped;
use std::collections::BTreeMap;

/// Prints each fault once, with all its rows.
pub fn print(faults: &BTreeMap<usize, String>) {
    let mut rows_of: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (number, why) in faults {
        rows_of.entry(why).or_default().push(*number);
    }
    for (rows, why) in BTreeMap::from_iter(rows_of.into_iter().map(|(why, rows)| (rows, why))) {
        let noun = if rows.len() == 1 { "row" } else { "rows" };
        let numbers = Vec::from_iter(rows.iter().map(usize::to_string)).join(", ");
        say_wrapped(Style::Bad, &format!("{noun} {numbers}: {}", quoted(why)));
    }
}
