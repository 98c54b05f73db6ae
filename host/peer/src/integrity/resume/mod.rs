//! This peer's part in a resume (docs/how-to/recovery.md).
//!
//! ```text
//!   stopped peer:  report ──► retire ──► install          `e2l network resume` runs these [`Step`]s
//!   next start:    reach the base ──► execute the resume ──► sign it with the new key
//! ```
//!
//! Only the signers' peers do that. Any other peer [follows](crate::sync::follow_resume) by fetching blocks.

mod pending;
mod steps;

pub use pending::{ABANDONED, Pending};
pub use steps::Step;
