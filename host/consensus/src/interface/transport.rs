//! The interface through which a Raft node sends messages to other nodes.

use bytes::Bytes;
use futures::future::BoxFuture;
use std::time::Duration;

/// Version of the encoding of Raft messages.
pub const MESSAGE_FORMAT: u32 = 1;

/// Kind of a message between Raft nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageKind {
    /// Entries, or a heartbeat.
    AppendEntries,
    /// A request for a vote.
    Vote,
    /// A snapshot, which is a pointer to a final block.
    Snapshot,
    /// A pre-vote request: would the receiver vote for the sender?
    Poll,
}

/// A number that is not the code of any [`MessageKind`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0} is not a kind of Raft message")]
pub struct UnknownMessage(u32);

impl From<MessageKind> for u32 {
    fn from(kind: MessageKind) -> Self {
        match kind {
            MessageKind::AppendEntries => 1,
            MessageKind::Vote => 2,
            MessageKind::Snapshot => 3,
            MessageKind::Poll => 4,
        }
    }
}

impl TryFrom<u32> for MessageKind {
    type Error = UnknownMessage;

    fn try_from(number: u32) -> Result<Self, Self::Error> {
        match number {
            1 => Ok(Self::AppendEntries),
            2 => Ok(Self::Vote),
            3 => Ok(Self::Snapshot),
            4 => Ok(Self::Poll),
            other => Err(UnknownMessage(other)),
        }
    }
}

/// Why a call to another node has no response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// There is no connection, or the call timed out.
    #[error("unreachable: {0}")]
    Unreachable(String),
    /// The other node refused the message; see [`HandleError`](crate::HandleError).
    #[error("refused: {0}")]
    Refused(String),
}

/// Carries Raft messages to other nodes. A large message must not delay later ones, because a leader sends
/// heartbeats concurrently with its blocks.
pub trait Transport: Send + Sync + 'static {
    /// Sends a message and waits for its answer, at most `timeout`.
    fn call(
        &self,
        target: u64,
        kind: MessageKind,
        body: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>>;
}
