//! One load: `measure` runs it, `proof_cost` reads the ledger back, and `tables` prints the `report`.

pub mod measure;
pub mod proof_cost;
pub mod report;
pub mod tables;
