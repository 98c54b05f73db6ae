//! Messages on standard error. A failure to write them is ignored.

use std::fmt::Arguments;
use std::io::Write;

/// Prints a line to standard error. Unlike `eprintln!`, it does not panic on a closed pipe or a full disk.
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => {
        $crate::output::say_line(::std::format_args!($($text)*))
    };
}

/// Implements [`say!`](crate::say).
pub fn say_line(text: Arguments<'_>) {
    // Use a single write, so that another process's output cannot split the line.
    let line = format!("{text}\n");
    let _ = std::io::stderr().write_all(line.as_bytes());
}
