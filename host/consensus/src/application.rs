//! What Raft drives.

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

/// A voter, as the membership names it.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeInfo {
    /// The actor whose peer it is.
    pub actor: String,
    /// Where it listens.
    pub address: String,
}

/// Who votes from a height on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Electorate {
    /// First height.
    pub from: u64,
    /// The voters, by Raft id.
    pub voters: BTreeMap<u64, NodeInfo>,
}

/// An entry that is committed.
#[derive(Debug, Clone)]
pub enum Committed {
    /// A proposal.
    Proposal {
        /// Its place in the log.
        index: u64,
        /// Term in which it was appended.
        term: u64,
        /// Raft id of the leader that the entry names.
        leader: u64,
        /// Its canonical bytes.
        bytes: Bytes,
        /// Where Raft stands after it; to be stored in one write with its effects.
        marker: Vec<u8>,
    },
    /// An entry that is Raft's own; its marker is to be stored.
    Other {
        /// Where Raft stands after it.
        marker: Vec<u8>,
    },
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
}

/// A proposal must not be appended.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("entry {index}: {why}")]
pub struct Refusal {
    /// Place in the log.
    pub index: u64,
    /// Why.
    pub why: String,
    /// Whether the same proposal may be acceptable later: its leader is heard again after a while.
    pub for_now: bool,
    /// Whether it can be judged when the entries below it are applied.
    pub is_early: bool,
}

/// The entry of the log that held a block's proposal, as the block says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OrderedAt {
    /// Index of the entry.
    pub index: u64,
    /// Term of its leader.
    pub term: u64,
    /// Raft id of its leader.
    pub leader: u64,
}

/// A final height that a snapshot points to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotPoint {
    /// Where Raft stood there, or later.
    pub marker: Vec<u8>,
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
    /// The marker of the last entry applied.
    ///
    /// # Errors
    /// It cannot be read.
    fn applied(&self) -> Result<Option<Vec<u8>>, ApplicationError>;

    /// Executes committed entries in order. Durable when it is done.
    ///
    /// # Errors
    /// The ledger failed; the peer stops.
    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>>;

    /// The newest final height; the log may be purged up to there.
    ///
    /// # Errors
    /// It cannot be read.
    fn snapshot_point(&self) -> Result<Option<SnapshotPoint>, ApplicationError>;

    /// Brings the ledger to a height by fetching and executing blocks, and stores the marker.
    ///
    /// # Errors
    /// The ledger failed; the peer stops.
    fn install(
        &self,
        height: u64,
        header: [u8; 32],
        marker: Vec<u8>,
    ) -> BoxFuture<'_, Result<(), ApplicationError>>;

    /// Judges proposals before they are appended; may block.
    ///
    /// # Errors
    /// The first that must not be.
    fn validate(&self, leader: u64, entries: &[Incoming<'_>]) -> Result<(), Refusal>;

    /// A leader sent another payload for a place in the log whose payload is held: both may be proof of who signed
    /// two stories. May block.
    fn contradiction(&self, held: &[u8], sent: &[u8]);

    /// Whether no block came of the entry that is applied at a place in the log, and none would have come of this payload. May block.
    fn is_void(&self, index: u64, payload: &[u8]) -> bool;

    /// The height that the ledger had before the entry at `index`, if it has a block from that entry or a later one. That happens when it
    /// has fetched blocks, and is ahead of its log. May block.
    fn height_before(&self, index: u64) -> Option<u64>;

    /// Where a height was ordered that a pointer names. It must be final with that header: a forged pointer would stop this
    /// node, keep it waiting for blocks that nobody has, or have it skip entries.
    ///
    /// # Errors
    /// Nobody proves it.
    fn check_point(&self, height: u64, header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>>;

    /// Raft ids of the other nodes whose signatures this node has that they have voted for `leader` in `term`, or followed it.
    fn supporters(&self, leader: u64, term: u64) -> BTreeSet<u64>;

    /// The voters that governance has decided on, as far as is known here: those of the genesis first. Asked with every
    /// message.
    fn electorates(&self) -> Arc<[Electorate]>;
}
