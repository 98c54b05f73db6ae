//! Summaries of the actors' daily event logs, for questions that no index answers.
//!
//! ```text
//! daily logs ─► DaySummary ─► DayTotals ────────────────────► PeriodContainers
//!               events by     containers that lived only      all days of
//!               container     on that day are added up        a period
//! ```
//!
//! Summaries and totals are cached, so a day's events are fetched only once.

pub mod events;
#[cfg(test)]
mod many_collector_tests;
pub mod period;
pub mod summary;
pub mod totals;
