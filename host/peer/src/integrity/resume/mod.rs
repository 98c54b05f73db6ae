//! This peer's part in a resume (docs/how-to/recovery.md).
//!
//! ```text
//!   stopped peer:  report ──► retire ──► install
//!   next start:    reach the base ──► execute the resume ──► sign it with the new key
//! ```
//!
//! `e2l network resume` runs the first three as [`Step`]s, and [`Pending`] does the rest. Only the peers of
//! the resume's signers do this. Any other peer follows by fetching blocks.

mod pending;
mod steps;

pub use pending::{ABANDONED, Pending};
pub use steps::Step;
