//! Usage, tariffs, statements and the console.

pub mod console;
pub mod statements;
mod usage;
