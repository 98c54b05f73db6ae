//! Statements: what containers cost by a tariff, computed from the ledger.
//!
//! The tariff, the customer's agreement and the containers' events are all on the ledger. A statement is computed from these alone, up to a given
//! height. Everybody who computes it gets the same result, so nobody has to trust the issuer.
//!
//! - [`Record`]: what the ledger has of a tariff and its statements.
//! - [`Statement`]: what is to be paid, line by line.
//! - [`Biller`]: computes statements from verified reading.
//! - [`Coverage`]: which of an issuer's tariffs bill a container, and when.
//! - [`StatementFile`]: a statement with all that proves it.
//! - [`reconcile`]: compares somebody else's bill with a statement.
//!
//! Money is counted in exact fractions and rounded once, at the end of a line.

mod biller;
mod book;
mod coverage;
mod error;
mod file;
pub mod focus;
mod lines;
mod money;
mod page;
mod quantity;
mod reasons;
mod reconcile;
mod record;
mod reporting;
mod selection;
mod statement;
mod terms;
mod words;

pub use biller::{Affected, Biller, Draft, Findings, Preview, Until};
pub use coverage::Coverage;
pub use error::BillingError;
pub use file::{NotValid, StatementFile, Verified, confirm};
pub use lines::RunPart;
pub use money::{Exact, exact, parse as parse_exact, shortened};
pub use page::page;
pub use reconcile::{Bill, BilledRow, Comparison, Difference, Precision, What, reconcile};
pub use record::{Record, Said, TariffName};
pub use statement::{
    Contradiction, Correction, EventCounts, LateRun, Line, Reporting, Statement, TaxAmount, TierPart,
};
pub use terms::{Terms, unit_name};
pub use words::{Note, Row};

/// What the contract keeps, and the names of its logs.
pub use billing_terms as contract;

/// Name of the contract that keeps tariffs and statements.
pub const CHAINCODE: &str = "billing";
