//! Adapts the log and the ledger to openraft's traits.
//!
//! [`types`] defines openraft's type parameters. [`log_store`] keeps the entries, and [`state_machine`]
//! passes committed entries to the application. Before Raft starts, [`startup`] aligns the log with the
//! ledger.

pub(crate) mod log_store;
pub(crate) mod recent_entries;
pub(crate) mod startup;
pub(crate) mod state_machine;
pub(crate) mod types;
