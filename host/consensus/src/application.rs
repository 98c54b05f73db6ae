//! What Raft drives.

use bytes::Bytes;
use futures::future::BoxFuture;
use std::fmt;

/// An entry that is committed.
#[derive(Debug, Clone)]
pub struct Committed {
    /// Its place in the log.
    pub ordered: OrderedAt,
    /// Canonical bytes of its proposal. Raft's own entries have none.
    pub proposal: Option<Bytes>,
}

/// A proposal that a leader wants to append.
#[derive(Debug, Clone, Copy)]
pub struct Incoming<'a> {
    /// Term of its entry.
    pub term: u64,
    /// Place in the log.
    pub index: u64,
    /// Its canonical bytes.
    pub payload: &'a Bytes,
    /// Whether the sender passes it on from an earlier leader.
    pub is_inherited: bool,
    /// Index of the last entry that this node has applied.
    pub applied: u64,
    /// Index of the last entry of this node's log before the message.
    pub last: u64,
}

/// A proposal must not be appended.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("entry {index}: {why}")]
pub struct Refusal {
    /// Place in the log.
    pub index: u64,
    /// Why.
    pub why: String,
    /// When the same proposal may be acceptable.
    pub retry: Retry,
}

/// When a refused proposal may be acceptable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// Never. Its leader is not heard for the rest of the term.
    Never,
    /// After a while. Its leader is not heard until then.
    Later,
    /// When the entries below it are applied. If they are applied already, this counts as [`Later`](Self::Later).
    WhenApplied,
    /// In a moment, whatever is applied. The leader sends it again, and is not blamed.
    Soon,
}

/// The entry of the log that held a block's proposal, as the block says. The default is the genesis's entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OrderedAt {
    /// Index of the entry.
    pub index: u64,
    /// Term of its leader.
    pub term: u64,
    /// Raft id of its leader.
    pub leader: u64,
}

impl OrderedAt {
    /// Whether it can come after another entry in one log.
    pub fn follows(&self, earlier: &Self) -> bool {
        let has_same_leader = (self.term, self.leader) == (earlier.term, earlier.leader);
        self.index > earlier.index && (self.term > earlier.term || has_same_leader)
    }
}

impl fmt::Display for OrderedAt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "entry {} of node {} in term {}",
            self.index, self.leader, self.term
        )
    }
}

/// A block after which the log can begin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotPoint {
    /// The height.
    pub height: u64,
    /// Digest of its header.
    pub header: [u8; 32],
    /// The block's entry in the Raft log. A node that installs the snapshot continues after this entry.
    pub ordered: OrderedAt,
}

/// The application failed; the peer must stop.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
pub struct ApplicationError(String);

impl ApplicationError {
    /// From whatever failed.
    pub fn new(error: &dyn fmt::Display) -> Self {
        Self(error.to_string())
    }
}

/// The ledger behind Raft.
pub trait Application: Send + Sync + 'static {
    /// Executes committed entries in order. Durable when it is done.
    ///
    /// # Errors
    /// The ledger failed; the peer stops.
    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>>;

    /// The newest final block; the log may be purged up to there.
    fn snapshot_point(&self) -> Option<SnapshotPoint>;

    /// The newest block, final or not. It is the genesis at first. After a start, the entries above its entry are applied again.
    fn newest_block(&self) -> SnapshotPoint;

    /// Judges proposals before they are appended; may block.
    ///
    /// # Errors
    /// The first that must not be.
    fn validate(&self, leader: u64, entries: &[Incoming<'_>]) -> Result<(), Refusal>;

    /// A leader sent another payload for a place in the log whose payload is held: both may be proof of who signed
    /// two stories. May block.
    fn contradiction(&self, held: &[u8], sent: &[u8]);

    /// Fetches and executes final blocks up to the one that a pointer names, and says where that one was ordered. Raft hears of
    /// the pointer only afterwards: it would purge its log at once, and then wait for blocks that nobody may have.
    ///
    /// # Errors
    /// Nobody proves one of the blocks now, or the last has another header.
    fn catch_up(&self, height: u64, header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>>;

    /// The slowest of the voters' clocks, as far as they are known, in nanoseconds since the Unix epoch. It bounds the terms that are
    /// accepted. Asked with every message. By default it is this node's clock.
    fn slowest_clock_nano(&self) -> i64 {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
        i64::try_from(now.as_nanos()).unwrap_or(i64::MAX)
    }

    /// Index of the newest entry whose block this node has, and another node says that it has executed. `None` if that is not known.
    fn executed_index(&self, _node: u64) -> Option<u64> {
        None
    }
}
