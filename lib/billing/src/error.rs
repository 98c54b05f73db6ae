//! The error type of billing.

/// Why a statement or a cost cannot be computed. `E` is the error type of the ledger's source.
#[derive(Debug, thiserror::Error)]
pub enum BillingError<E> {
    /// The ledger cannot be read, or a peer's answer is not proven.
    #[error(transparent)]
    Source(E),
    /// The tariff does not exist, is not agreed, or names no actor.
    #[error("{what}")]
    Tariff {
        /// The problem.
        what: String,
        /// What the user can do about it.
        next: String,
    },
    /// A tariff selects by the label with this key, but the actors have not agreed on that label.
    #[error("the actors have not agreed on the label `{0}`, so it selects nothing")]
    Label(String),
    /// The requested statement does not exist, or cannot be computed.
    #[error("{what}")]
    Request {
        /// The problem.
        what: String,
        /// What the user can do about it.
        next: &'static str,
    },
    /// The ledger has a message, a tariff or a version of the rules that only a later release can read.
    #[error("{0}")]
    Unsupported(String),
}

impl<E> BillingError<E> {
    pub(crate) fn tariff(what: String, next: impl Into<String>) -> Self {
        let next = next.into();
        Self::Tariff { what, next }
    }

    pub(crate) fn request(what: String, next: &'static str) -> Self {
        Self::Request { what, next }
    }

    /// Returns the error for a statement whose period is empty or malformed.
    pub(crate) fn no_period(number: u32) -> Self {
        Self::request(
            format!("statement {number} bills no time"),
            "ask its issuer to cancel it",
        )
    }
}
