//! Calls to the contract under test, and their outcomes.

use e2l_ledger::{Member, ValidationCode};

/// A call of one function of the contract under test.
#[derive(Debug, Clone)]
pub struct TestCall {
    /// The member that makes the call.
    pub caller: Member,
    /// The function's name.
    pub function: String,
    /// The encoded argument.
    pub argument: Vec<u8>,
}

/// The result of a call to the contract under test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestOutcome {
    /// The validation code. A query has no code of its own, so it gets the code that a transaction with the
    /// same outcome would get.
    pub code: ValidationCode,
    /// Fuel used. `None` for a query, because peers do not report a query's fuel.
    pub fuel: Option<u64>,
    /// The function's return value, or the error message if the call failed.
    pub output: Vec<u8>,
}
