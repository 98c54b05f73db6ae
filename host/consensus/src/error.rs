//! What goes wrong with ordering.

use e2l_store::StoreError;

/// Why ordering cannot be started or used.
#[derive(Debug, thiserror::Error)]
pub enum ConsensusError {
    /// The log.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The settings.
    #[error("the Raft settings are not usable: {0}")]
    Settings(String),
    /// A record of the log has an unknown form.
    #[error(
        "a record of the Raft log cannot be read or written: {0}; replace this peer with `e2l peer replace`"
    )]
    Record(#[from] postcard::Error),
    /// Raft does not start.
    #[error("ordering does not start: {0}")]
    Start(String),
    /// Leadership is not confirmed.
    #[error("leadership is not confirmed: {0}")]
    NotConfirmed(String),
}

/// Why a proposal did not get through.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Another node leads; the proposal may or may not be in the log.
    #[error("another node leads: {0}")]
    NotLeader(String),
    /// Ordering has stopped.
    #[error("ordering has stopped on this peer")]
    Stopped,
}
