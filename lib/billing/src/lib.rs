//! Statements: what containers cost under a tariff, computed from the ledger.
//!
//! The tariff, the customer's agreement and the containers' events are all on the ledger. A statement is
//! computed from these alone, up to a given height. Everybody gets the same result, so nobody has to trust
//! the issuer.
//!
//! ```text
//! tariff's messages ─► Record ─► Terms ─┬─► Biller ─► Statement ─► StatementFile ─► bill (HTML)
//! containers' events ─► e2l-usage ──────┘                          with its proofs
//! ```
//!
//! [`Coverage`] finds which of an issuer's tariffs bill a container, and [`reconcile()`] compares another
//! system's bill with a statement. Money is counted in [`Exact`] fractions, and each line is rounded once.
//!
//! Each module uses only those before it: `statement`, `tariff`, `pricing`, `biller`, `reconcile`, `file`.
//!
//! This verifies a bill without a peer:
//!
//! ```
//! use e2l_billing::StatementFile;
//! use e2l_ledger::proof::Anchor;
//! use std::sync::Arc;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let data = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases/0.1.0/bill");
//! let genesis = std::fs::read_to_string(format!("{data}/genesis.json"))?;
//! let anchor = Arc::new(Anchor::new(&serde_json::from_str(&genesis)?)?);
//!
//! let html = std::fs::read_to_string(format!("{data}/bill.html"))?;
//! let file = StatementFile::from_html(&html).ok_or("not a bill")??;
//! let verified = futures::executor::block_on(file.verify_html(&html, anchor))?;
//! assert!(verified.issued.is_some() && !verified.rests_on_issuer());
//! # Ok(())
//! # }
//! ```

mod biller;
mod error;
mod file;
mod money;
mod pricing;
mod reconcile;
mod statement;
mod tariff;

pub use biller::{Affected, Biller, ContainerCost, Cost, Draft, Findings, Preview, Until};
pub use error::BillingError;
pub use file::{InvalidStatement, StatementFile, Verified, confirm};
pub use money::{Exact, exact, fixed, parse as parse_exact, shortened};
pub use pricing::coverage::Coverage;
pub use pricing::lines::{RunPart, sort_by_container};
pub use reconcile::{Bill, BilledRow, Comparison, Difference, DifferenceKind, Precision, reconcile};
pub use statement::focus;
pub use statement::text::{Note, Row, deed_in_words, unit_name};
pub use statement::{
    Contradiction, Correction, CostGroup, EventCounts, LateRun, Line, Reporting, ServiceAmount, Statement,
    TaxAmount, TierPart,
};
pub use tariff::record::{Record, State, TariffMessage, TariffName, statement_of};
pub use tariff::terms::Terms;

/// The billing contract's messages, rules and log names.
pub use billing_terms as contract;

/// Name of the contract that keeps tariffs and statements.
pub const CHAINCODE: &str = "billing";
