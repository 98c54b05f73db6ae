//! The canonical event record (docs/spec/event.md).
//!
//! It is a crate of its own so that a contract can read events without depending on the rest of the ledger:
//! a contract's digest must not change because a proof format did.

mod day;
mod event;
mod glance;
pub mod labels;
pub mod logs;
pub mod report;
mod routine;
mod subject;

pub use day::Day;
pub use event::{Event, EventError, EventKind, Facts, Observation, Resources};
pub use glance::{Attributes, Glance};
pub use routine::{Stretch, is_probe};
pub use subject::{Subject, made_up_id};
