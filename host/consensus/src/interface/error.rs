//! Errors of the Raft node.

use e2l_store::StoreError;
use postcard::{DeserializerError, SerializerError, UnexpectedEnd};
use std::convert::Infallible;

/// Why a message or a record of the Raft log cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
pub enum EncodingError {
    /// The value has no encoding.
    #[error(transparent)]
    Encode(#[from] SerializerError<Infallible, Infallible>),
    /// The bytes are not exactly one value of the expected type.
    #[error(transparent)]
    Decode(#[from] DeserializerError<UnexpectedEnd, Infallible>),
}

/// Why ordering cannot be started or used.
#[derive(Debug, thiserror::Error)]
pub enum ConsensusError {
    /// The stored Raft log cannot be read or written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// openraft rejects the [`RaftOptions`](crate::RaftOptions).
    #[error("the Raft settings are not usable: {0}")]
    Settings(String),
    /// A record of the Raft log cannot be encoded or decoded.
    #[error(
        "a record of the Raft log cannot be read or written: {0}; replace this peer with `e2l peer replace`"
    )]
    Record(#[from] EncodingError),
    /// Raft does not start.
    #[error("ordering does not start: {0}")]
    Start(String),
    /// This node is not the leader, or a majority did not confirm its leadership in time.
    #[error("leadership is not confirmed: {0}")]
    NotConfirmed(String),
}

/// Why a block proposal was not applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Another node is the leader. The block proposal may or may not be in the log.
    #[error("another node leads: {0}")]
    NotLeader(String),
    /// Ordering has stopped.
    #[error("ordering has stopped on this peer")]
    Stopped,
}
