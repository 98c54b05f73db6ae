//! Finds and repairs damage.
//!
//! A damaged block, index or log is copied into [`quarantine`], and then rewritten from verified data. A
//! damaged state, which [`state_check`] finds, cannot be repaired in place. The whole ledger is then restored
//! from other peers, and [`salvage`] copies the old ledger's evidence and incidents into the new one.

pub(crate) mod indexes;
pub(crate) mod quarantine;
pub(crate) mod salvage;
pub(crate) mod state_check;
