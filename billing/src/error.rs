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
    /// What is asked for makes no sense.
    #[error("{0}")]
    Question(String),
    /// A statement by older rules bills more than the current rules give.
    #[error("{0}")]
    OutdatedRules(String),
    /// The recordings of this actor are over the reader's limit.
    #[error("what {0} has recorded is over the read limit")]
    OverReadLimit(String),
}
