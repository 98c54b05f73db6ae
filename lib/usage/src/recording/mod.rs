//! Recordings: one collector's events of one container, as a [`Container`](container::Container).
//!
//! A history is prepared in four steps: [`exclusions`] removes events, [`event_order`] sorts them,
//! [`duplicates`] drops repeated ones, and [`reused_ids`] splits the history among the containers that had
//! its id. [`key`] selects and groups recordings, and [`combine`] merges several collectors' recordings of
//! one container.

pub mod attributes;
pub mod combine;
pub mod container;
mod description;
pub mod duplicates;
pub mod event_order;
pub mod exclusions;
pub mod key;
#[cfg(test)]
mod long_name_tests;
pub mod names;
pub mod reused_ids;
