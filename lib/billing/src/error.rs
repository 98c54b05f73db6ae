//! Why there is no statement.

/// `E` is what the source of the answers fails with.
#[derive(Debug, thiserror::Error)]
pub enum BillingError<E> {
    /// The ledger cannot be read, or what a peer says of it is not proven.
    #[error(transparent)]
    Source(E),
    /// There is no such tariff, or nobody has agreed to it.
    #[error("{0}")]
    Tariff(String),
    /// A tariff selects by a label with this key, on which the actors have not agreed.
    #[error("the actors have not agreed on the label `{0}`, so it selects nothing")]
    Label(String),
    /// What is asked for makes no sense.
    #[error("{0}")]
    Question(String),
    /// The issuer has chosen rules or a height that the customer need not accept.
    #[error("{0}")]
    Invalid(String),
}
