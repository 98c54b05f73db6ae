//! The network, as Raft sees it.

use bytes::Bytes;
use futures::future::BoxFuture;
use std::time::Duration;

/// Form of the messages between Raft nodes that this release speaks.
pub const MESSAGE_FORMAT: u32 = 1;

/// Kind of a message between Raft nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageKind {
    /// Entries, or a heartbeat.
    AppendEntries,
    /// A request for a vote.
    Vote,
    /// A pointer to a final height.
    Snapshot,
    /// A question whether one would vote for the sender.
    Poll,
}

/// A number that stands for no message.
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

/// Why there is no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// No link, or no answer in time.
    #[error("unreachable: {0}")]
    Unreachable(String),
    /// The other side's guard refused.
    #[error("refused: {0}")]
    Refused(String),
}

/// Carries messages to other nodes. A large one must not hold up those that come after it: a leader's heartbeats go beside
/// its blocks.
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
