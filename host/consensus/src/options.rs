//! Settings of ordering.

use crate::scheduler::{Scheduler, System};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Settings of a Raft node. Times in milliseconds.
#[derive(Debug, Clone)]
pub struct RaftOptions {
    /// Id of this node.
    pub node_id: u64,
    /// Ids of the group's nodes, this one among them.
    pub voters: BTreeSet<u64>,
    /// How often a leader shows that it is alive, also while a large block travels.
    pub heartbeat_ms: u64,
    /// A follower asks for votes `election_timeout_max_ms` (the leader's lease) and then a time drawn between these two after
    /// it has last heard the leader.
    pub election_timeout_min_ms: u64,
    /// See [`election_timeout_min_ms`](Self::election_timeout_min_ms).
    pub election_timeout_max_ms: u64,
    /// Most entries in one message, at most 256. Its bytes are bounded besides. On a line with a long way this is what a follower gets in
    /// the time of a message and its answer.
    pub max_payload_entries: u64,
    /// Entries after which the log is purged up to the newest final height.
    pub purge_after: u64,
    /// Entries kept below that height, for a follower that is a little behind.
    pub keep: u64,
    /// Syncs the log, and draws the election timeouts.
    pub scheduler: Arc<dyn Scheduler>,
}

impl RaftOptions {
    /// Short times, for a local network. A peer sets its own.
    pub fn new(node_id: u64, voters: BTreeSet<u64>) -> Self {
        Self {
            node_id,
            voters,
            heartbeat_ms: 150,
            election_timeout_min_ms: 300,
            election_timeout_max_ms: 500,
            max_payload_entries: 64,
            purge_after: 1000,
            keep: 500,
            scheduler: Arc::new(System),
        }
    }
}
