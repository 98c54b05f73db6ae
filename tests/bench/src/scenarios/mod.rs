//! Measurements other than a plain load. Each takes a `Stage` whose peers have not started, and returns a report.

pub mod console;
pub mod customers;
pub mod failover;
pub mod idle;
pub mod month;
pub mod restart;
