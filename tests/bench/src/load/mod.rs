//! One load: `measure` runs it, and `tables` prints the `report`.

pub mod measure;
pub mod report;
pub mod tables;
