//! A contract's description of itself, from its `describe` function.

use crate::engine::admitted::Admitted;
use crate::engine::session::Session;
use crate::error::RuntimeError;
use crate::host::bindings::event2ledger::ledger::types;
use crate::host::state::NoState;
use crate::limits::CallLimits;
use std::fmt;

/// The limits of a `describe` call. They are small because it only returns names.
const DESCRIBE: CallLimits = CallLimits {
    fuel: 10_000_000,
    memory_bytes: 16 << 20,
    output_bytes: 64 << 10,
    writes: 0,
    write_bytes: 0,
};

impl Admitted {
    /// Calls the contract's `describe`, which returns its name, version and functions.
    ///
    /// # Errors
    /// The call fails, or returns more than 64 KiB.
    pub fn describe(&self) -> Result<Description, RuntimeError> {
        let mut session = Session::<NoState>::new(self, DESCRIBE)?;
        session.describe().map(Description::from)
    }
}

/// Name, version and functions of a contract.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Description {
    /// The name that the contract gives itself.
    pub name: String,
    /// The version that the contract gives itself.
    pub version: String,
    /// The functions that the contract offers.
    pub functions: Vec<FunctionDescription>,
}

/// A function of a contract.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FunctionDescription {
    /// The name by which the function is called.
    pub name: String,
    /// Whether the function changes the ledger.
    pub kind: FunctionKind,
    /// How the function's argument is encoded.
    pub argument: ArgumentEncoding,
    /// A one-sentence description of the function.
    pub summary: String,
}

/// Whether a function changes the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FunctionKind {
    /// Called by transactions.
    Invoke,
    /// Only reads.
    Query,
}

/// How a function's argument is encoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArgumentEncoding {
    /// The function takes no argument.
    None,
    /// JSON.
    Json,
    /// The canonical encoding of an event.
    Event,
}

impl fmt::Display for FunctionKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Invoke => "invoke",
            Self::Query => "query",
        })
    }
}

impl fmt::Display for ArgumentEncoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "none",
            Self::Json => "json",
            Self::Event => "event",
        })
    }
}

impl From<types::Description> for Description {
    fn from(description: types::Description) -> Self {
        let functions = description
            .functions
            .into_iter()
            .map(|function| FunctionDescription {
                name: function.name,
                kind: match function.kind {
                    types::FunctionKind::Invoke => FunctionKind::Invoke,
                    types::FunctionKind::Query => FunctionKind::Query,
                },
                argument: match function.argument {
                    types::ArgumentEncoding::None => ArgumentEncoding::None,
                    types::ArgumentEncoding::Json => ArgumentEncoding::Json,
                    types::ArgumentEncoding::Event => ArgumentEncoding::Event,
                },
                summary: function.summary,
            });
        Self {
            name: description.name,
            version: description.version,
            functions: functions.collect(),
        }
    }
}
