//! The printed form of a peer's status.

use super::storage::StorageView;
use e2l_transport::wire;
use serde::Serialize;
use std::fmt;

/// The JSON form of a peer's unverified status. Times are nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Serialize)]
pub(super) struct StatusView {
    pub(super) network: String,
    pub(super) network_hash: String,
    pub(super) actor: String,
    pub(super) peer: String,
    pub(super) address: String,
    pub(super) version: String,
    pub(super) raft_role: String,
    pub(super) raft_term: u64,
    pub(super) leader: Option<String>,
    pub(super) applied_height: u64,
    pub(super) final_height: u64,
    pub(super) sealed_height: u64,
    pub(super) header: String,
    pub(super) state_root: String,
    pub(super) time_nano: i64,
    pub(super) transactions: u64,
    pub(super) pool_envelopes: u64,
    pub(super) pool_bytes: u64,
    /// The height that the background check of the database has reached.
    pub(super) scrubbed_height: u64,
    /// When the background check last finished without finding damage; `None` if not since the peer's start.
    pub(super) scrub_pass_nano: Option<i64>,
    pub(super) alarms: Vec<AlarmView>,
    /// The ledger's progress: moves, idle, or stands still.
    pub(super) ledger: String,
    /// The reason why the peer cannot bring envelopes to the ledger, if there is one.
    pub(super) standstill: Option<String>,
    /// When the peer's certificate expires, in seconds since the Unix epoch.
    pub(super) certificate_expires: i64,
    /// Whether the peer's certificate should be renewed now.
    pub(super) certificate_is_due: bool,
    storage: Option<StorageView>,
    pub(super) peers: Vec<OtherView>,
}

/// A condition that needs an operator, as [`wire::Alarm`] describes it.
#[derive(Debug, Clone, Serialize)]
pub(super) struct AlarmView {
    pub(super) code: String,
    pub(super) severity: String,
    message: String,
    help: String,
}

impl fmt::Display for AlarmView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}] {}. See {}", self.code, self.message, self.help)
    }
}

/// The reporting peer's view of another peer.
#[derive(Debug, Clone, Serialize)]
pub(super) struct OtherView {
    pub(super) actor: String,
    pub(super) address: String,
    pub(super) reachable: bool,
    pub(super) endorsed_height: u64,
    pub(super) last_heard_nano: i64,
}

impl StatusView {
    /// Converts the status reply of the peer at `address`.
    pub(super) fn new(status: wire::StatusReply, address: &str) -> Self {
        let alarms = status.alarms.into_iter().map(|alarm| AlarmView {
            code: alarm.code,
            severity: alarm.severity,
            message: alarm.message,
            help: alarm.help,
        });
        let peers = status.peers.into_iter().map(|other| OtherView {
            actor: other.actor,
            address: other.address,
            reachable: other.reachable,
            endorsed_height: other.endorsed_height,
            last_heard_nano: other.last_heard_nano,
        });
        Self {
            network: status.network,
            network_hash: hex::encode(&status.network_hash),
            actor: status.actor,
            peer: status.peer,
            address: address.to_owned(),
            version: status.version,
            raft_role: status.raft_role,
            raft_term: status.raft_term,
            leader: Some(status.leader).filter(|leader| !leader.is_empty()),
            applied_height: status.applied_height,
            final_height: status.final_height,
            sealed_height: status.sealed_height,
            header: hex::encode(&status.header),
            state_root: hex::encode(&status.state_root),
            time_nano: status.time_nano,
            transactions: status.transactions,
            pool_envelopes: status.pool_envelopes,
            pool_bytes: status.pool_bytes,
            scrubbed_height: status.scrubbed_height,
            scrub_pass_nano: Some(status.scrub_pass_nano).filter(|nano| *nano != 0),
            alarms: alarms.collect(),
            ledger: status.ledger,
            standstill: Some(status.standstill).filter(|standstill| !standstill.is_empty()),
            certificate_expires: status.certificate_expires,
            certificate_is_due: status.certificate_is_due,
            storage: status.storage.as_ref().map(StorageView::from),
            peers: peers.collect(),
        }
    }
}

/// The field names of [`StatusView`], as CSV columns.
pub(super) const FIELDS: [&str; 27] = [
    "network",
    "network_hash",
    "actor",
    "peer",
    "address",
    "version",
    "raft_role",
    "raft_term",
    "leader",
    "applied_height",
    "final_height",
    "sealed_height",
    "header",
    "state_root",
    "time_nano",
    "transactions",
    "pool_envelopes",
    "pool_bytes",
    "scrubbed_height",
    "scrub_pass_nano",
    "alarms",
    "ledger",
    "standstill",
    "certificate_expires",
    "certificate_is_due",
    "storage",
    "peers",
];
