//! Prices containers that were already read from the ledger (docs/spec/billing.md, "How a statement follows
//! from the ledger").
//!
//! The [`book`] has the customer's containers, and splits a period among the tariff's versions. [`lines`]
//! turns each tariff line into a quantity and an amount, and [`allocation`] divides the amounts among
//! services.

pub mod allocation;
pub mod book;
pub mod coverage;
pub mod last_reports;
pub mod late;
pub mod lines;
pub mod reasons;
