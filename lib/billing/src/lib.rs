//! Statements: what containers cost by a tariff, computed from the ledger.
//!
//! The tariff, the customer's agreement and the containers' events are all on the ledger. A statement is computed from these alone, up to a given
//! height. Everybody who computes it gets the same result, so nobody has to trust the issuer.
//!
//! - [`Record`]: what the ledger has of a tariff and its statements.
//! - [`Statement`]: what is to be paid, line by line.
//! - [`Biller`]: computes statements from verified reading.
//! - [`Coverage`]: which of an issuer's tariffs bill a container, and when.
//! - [`StatementFile`]: a statement with all that proves it, as JSON or as an invoice in HTML.
//! - [`reconcile`]: compares somebody else's bill with a statement.
//!
//! Money is counted in exact fractions and rounded once, at the end of a line.

mod allocation;
mod bill;
mod biller;
mod book;
mod coverage;
mod error;
mod file;
pub mod focus;
mod lines;
mod money;
mod quantity;
mod reasons;
mod reconcile;
mod record;
mod reporting;
mod selection;
mod state;
mod statement;
mod terms;
mod words;

pub use biller::{Affected, Biller, ContainerCost, Cost, Draft, Findings, Preview, Until};
pub use coverage::Coverage;
pub use error::BillingError;
pub use file::{NotValid, StatementFile, Verified, confirm};
pub use lines::{RunPart, sort_by_container};
pub use money::{Exact, exact, fixed, parse as parse_exact, shortened};
pub use reconcile::{Bill, BilledRow, Comparison, Difference, Precision, What, reconcile};
pub use record::{Record, Said, TariffName, statement_of};
pub use state::State;
pub use statement::{
    Contradiction, Correction, CostGroup, EventCounts, LateRun, Line, Reporting, ServiceAmount, Statement,
    TaxAmount, TierPart,
};
pub use terms::{Terms, unit_name};
pub use words::{Note, Row, deed_in_words};

/// The billing contract's messages, rules and log names.
pub use billing_terms as contract;

/// Name of the contract that keeps tariffs and statements.
pub const CHAINCODE: &str = "billing";
