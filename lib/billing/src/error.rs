//! Why there is no statement.

/// `E` is the error of the source of the answers.
#[derive(Debug, thiserror::Error)]
pub enum BillingError<E> {
    /// The ledger cannot be read, or a peer's answer is not proven.
    #[error(transparent)]
    Source(E),
    /// The tariff does not exist, is not agreed, or cannot be computed with.
    #[error("{what}")]
    Tariff {
        /// The problem.
        what: String,
        /// What the user can do about it.
        next: String,
    },
    /// A tariff selects by a label with this key, on which the actors have not agreed.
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
    /// The issuer has chosen rules or a height that the customer need not accept.
    #[error("{0}")]
    Invalid(String),
}

impl<E> BillingError<E> {
    pub(crate) fn tariff(what: String, next: impl Into<String>) -> Self {
        let next = next.into();
        Self::Tariff { what, next }
    }

    pub(crate) fn request(what: String, next: &'static str) -> Self {
        Self::Request { what, next }
    }

    /// A statement's period is empty or malformed.
    pub(crate) fn no_period(number: u32) -> Self {
        Self::request(
            format!("statement {number} bills no time"),
            "ask its issuer to cancel it",
        )
    }
}
