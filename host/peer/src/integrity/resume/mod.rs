//! This peer's part in a resume (docs/how-to/recovery.md).
//!
//! ```text
//!   stopped peer:  report ──► retire ──► install
//!   next start:    reach the base ──► execute the resume ──► sign it with the new key
//! ```
//!
//! `e2l network resume` runs the first three as [`Step`]s, and [`InstalledResume`] does the rest. Only the
//! peers of the resume's signers do this. Any other peer follows by fetching blocks.

mod installed;
mod steps;

pub use installed::InstalledResume;
pub use steps::Step;
