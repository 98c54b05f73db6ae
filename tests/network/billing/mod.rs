//! Usage, tariffs, statements and the console.

mod accounts;
pub mod console;
pub mod statements;
mod usage;
