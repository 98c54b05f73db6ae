//! Other programs that do the same work without proving it. The suite runs them in turn with its own measurements, if they
//! are installed.

pub mod duckdb;
pub mod postgres;
