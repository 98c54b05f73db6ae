//! What is said to people goes to standard error, and nothing ends because it cannot be written there.

use std::fmt::Arguments;
use std::io::Write;

/// Says a line to people, on standard error: `eprintln!` without its panic where nobody reads any more or a disk is full.
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => {
        $crate::output::say_line(::std::format_args!($($text)*))
    };
}

/// What [`say!`](crate::say) does.
pub fn say_line(text: Arguments<'_>) {
    // At once: a line may not be cut by another process's.
    let line = format!("{text}\n");
    let _ = std::io::stderr().write_all(line.as_bytes());
}
