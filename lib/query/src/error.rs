//! The error type of questions.

use e2l_billing::BillingError;
use e2l_reader::Source;

/// The result of a question that reads from the source `S`.
pub type QueryResult<T, S> = Result<T, QueryError<<S as Source>::Error>>;

/// Why a question has no verified answer. `E` is the error type of the ledger's source.
#[derive(Debug, thiserror::Error)]
pub enum QueryError<E> {
    /// The ledger cannot be read, a peer's answer is not proven, or the read limit is exceeded.
    #[error(transparent)]
    Source(#[from] E),
    /// The question is malformed, or asks for something that does not exist or cannot be computed.
    #[error("{what}")]
    Request {
        /// The problem.
        what: String,
        /// The next step for the user.
        next: &'static str,
    },
    /// The tariff does not exist, is not agreed, or cannot be computed.
    #[error("{what}")]
    Tariff {
        /// The problem.
        what: String,
        /// The next step for the user.
        next: String,
    },
    /// The ledger has something that only a later release can read.
    #[error("{0}")]
    Unsupported(String),
}

impl<E> QueryError<E> {
    pub(crate) fn request(what: impl Into<String>, next: &'static str) -> Self {
        let what = what.into();
        Self::Request { what, next }
    }

    /// Returns what the user can do about the error; `None` for an error of the source.
    pub fn next_step(&self) -> Option<&str> {
        match self {
            Self::Source(_) => None,
            Self::Request { next, .. } => Some(next),
            Self::Tariff { next, .. } => Some(next),
            Self::Unsupported(_) => Some("upgrade event2ledger: use a later release"),
        }
    }
}

impl<E> From<BillingError<E>> for QueryError<E> {
    fn from(error: BillingError<E>) -> Self {
        match error {
            BillingError::Source(error) => Self::Source(error),
            BillingError::Request { what, next } => Self::Request { what, next },
            BillingError::Tariff { what, next } => Self::Tariff { what, next },
            BillingError::Unsupported(why) => Self::Unsupported(why),
            BillingError::Label(label) => Self::Tariff {
                // `E` need not implement `Display`, and the text does not depend on it.
                what: BillingError::<std::convert::Infallible>::Label(label).to_string(),
                next: "agree on it first with `e2l proposal create labels`, or select by project or service"
                    .to_owned(),
            },
        }
    }
}
