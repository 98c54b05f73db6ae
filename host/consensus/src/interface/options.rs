//! Settings of a Raft node.

use crate::interface::scheduler::{Scheduler, System};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Settings of a Raft node. Times in milliseconds.
#[derive(Debug, Clone)]
pub struct RaftOptions {
    /// Id of this node.
    pub node_id: u64,
    /// Ids of the group's nodes, including this node.
    pub voters: BTreeSet<u64>,
    /// Interval between a leader's heartbeats, also while a large block is in transit.
    pub heartbeat_ms: u64,
    /// Lower bound of the random part of the election timeout. After the leader's last message a follower
    /// waits `election_timeout_max_ms` (the leader's lease), plus a random time between the two bounds.
    pub election_timeout_min_ms: u64,
    /// The leader's lease: how long a follower stays with its leader after the leader's last message. Also
    /// the upper bound of the random part of the election timeout.
    pub election_timeout_max_ms: u64,
    /// Most entries in one message, at most 256. The message's bytes are bounded separately. A follower
    /// receives at most this many entries per round trip.
    pub max_payload_entries: u64,
    /// Number of new entries after which the log is purged up to the newest final block.
    pub purge_after: u64,
    /// Number of entries that a purge keeps below the newest final block, for followers that lag a little.
    pub keep: u64,
    /// Runs the log's disk syncs, and supplies the randomness of election timeouts.
    pub scheduler: Arc<dyn Scheduler>,
}

impl RaftOptions {
    /// Returns settings with short timeouts, suitable for a local network.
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
