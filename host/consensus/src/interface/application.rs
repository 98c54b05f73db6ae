//! The interface between Raft and the ledger that it replicates.

use bytes::Bytes;
use futures::future::BoxFuture;
use std::fmt;

/// A committed entry of the Raft log.
#[derive(Debug, Clone)]
pub struct Committed {
    /// The entry's index, term and leader.
    pub ordered: OrderedAt,
    /// Canonical bytes of the block proposal. `None` for Raft's own blank entries.
    pub proposal: Option<Bytes>,
}

/// A block proposal that a leader asks this node to append to its log.
#[derive(Debug, Clone, Copy)]
pub struct Incoming<'a> {
    /// Term of the log entry.
    pub term: u64,
    /// Index of the log entry.
    pub index: u64,
    /// Canonical bytes of the block proposal.
    pub payload: &'a Bytes,
    /// Whether an earlier leader created the entry, and the sender only replicates it.
    pub is_inherited: bool,
    /// Index of the last entry that this node has applied.
    pub applied: u64,
    /// Index of the last entry of this node's log before the message.
    pub last: u64,
}

/// The application's refusal to append a block proposal to the log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("entry {index}: {why}")]
pub struct Refusal {
    /// Index of the refused log entry.
    pub index: u64,
    /// The reason, for logs and for the leader.
    pub why: String,
    /// Whether and when the same block proposal may become acceptable.
    pub retry: Retry,
}

/// Whether and when a refused block proposal may become acceptable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// Never. The leader's messages are refused for the rest of its term.
    Never,
    /// After some seconds. The leader's messages are refused until then.
    Later,
    /// Once the preceding entries are applied. If they already are, this counts as [`Later`](Self::Later).
    WhenApplied,
    /// Shortly, regardless of what is applied. The leader sends the entry again and is not penalised.
    Soon,
}

/// The position of a block's proposal in the Raft log, as the block records it. The default is the position
/// of the genesis.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OrderedAt {
    /// Index of the entry.
    pub index: u64,
    /// Term in which the entry was created.
    pub term: u64,
    /// Raft id of the leader that created the entry.
    pub leader: u64,
}

impl OrderedAt {
    /// Returns whether this entry can come after `earlier` in the same log.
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

/// A block that can serve as a Raft snapshot: the log may begin after its entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotPoint {
    /// Height of the block.
    pub height: u64,
    /// Digest of the block's header.
    pub header: [u8; 32],
    /// The block's entry in the Raft log. A node that installs the snapshot continues after this entry.
    pub ordered: OrderedAt,
}

/// The application failed; the peer must stop.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{0}")]
pub struct ApplicationError(String);

impl ApplicationError {
    /// Keeps the message of any error.
    pub fn new(error: &dyn fmt::Display) -> Self {
        Self(error.to_string())
    }
}

/// The ledger, as the state machine that Raft replicates.
pub trait Application: Send + Sync + 'static {
    /// Executes committed entries in order. The result is durable when the future completes.
    ///
    /// # Errors
    /// The ledger failed; the peer stops.
    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>>;

    /// Returns the newest final block. The log may be purged up to its entry.
    fn snapshot_point(&self) -> Option<SnapshotPoint>;

    /// Returns the newest block, final or not; at first the genesis. After a restart, the log entries above
    /// that block's entry are applied again.
    fn newest_block(&self) -> SnapshotPoint;

    /// Validates block proposals before they are appended to the log. May block.
    ///
    /// # Errors
    /// The refusal of the first unacceptable block proposal.
    fn validate(&self, leader: u64, entries: &[Incoming<'_>]) -> Result<(), Refusal>;

    /// Reports that a leader sent a different payload for a log entry that this node already holds. The two
    /// payloads may be evidence of equivocation. May block.
    fn contradiction(&self, held: &[u8], sent: &[u8]);

    /// Fetches and executes final blocks up to the one that a snapshot pointer names, and returns that
    /// block's position in the log.
    ///
    /// Raft sees the snapshot only afterwards. Otherwise it would purge its log at once, and then wait for
    /// blocks that may not exist.
    ///
    /// # Errors
    /// No peer can prove one of the blocks now, or the last block has a different header.
    fn catch_up(&self, height: u64, header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>>;

    /// Returns the time on the slowest of the voters' known clocks, in nanoseconds since the Unix epoch. The
    /// value limits which Raft terms are accepted, and is read for every message. The default is this node's
    /// clock.
    fn slowest_clock_nano(&self) -> i64 {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
        i64::try_from(now.as_nanos()).unwrap_or(i64::MAX)
    }

    /// Returns the log index of the newest block that both this node and, by its own report, `node` have
    /// executed. `None` if the index is unknown.
    fn executed_index(&self, _node: u64) -> Option<u64> {
        None
    }
}
