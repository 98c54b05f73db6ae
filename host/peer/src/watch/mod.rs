//! Reports to the operator: whether the ledger advances, which peers are down, which collectors are silent,
//! when the disk will be full, and the metrics.
//!
//! ```text
//!   other rooms ─► Observation, every second ─► NetworkHealth ─► alarms, status, metrics, health check
//! ```
//!
//! The [`Monitor`] only observes. Nothing that it finds changes what the peer does.

mod metrics;
mod network_health;
mod observer;
mod silence;
mod status;
mod storage;

pub use metrics::MetricsSource;
pub use observer::{watch_certificate, watch_network};
pub use silence::watch_silence;
pub use status::status;
pub use storage::watch_storage;

use crate::base::Process;
use crate::chain::Chain;
use crate::intake::Intake;
use crate::integrity::Integrity;
use crate::ordering::Ordering;
use crate::sync::Peers;
use e2l_transport::wire::Storage;
use network_health::NetworkHealth;
use parking_lot::Mutex;
use silence::SilentCollectors;
use std::sync::Arc;

/// The observed state of the other rooms, for alarms, status and metrics.
pub struct Monitor {
    process: Arc<Process>,
    /// The chain that is observed.
    pub chain: Arc<Chain>,
    peers: Arc<Peers>,
    intake: Arc<Intake>,
    ordering: Arc<Ordering>,
    integrity: Arc<Integrity>,
    network_health: Mutex<NetworkHealth>,
    /// The last measurement of the disk.
    storage: Mutex<Option<Storage>>,
    /// The collectors whose heartbeats have stopped.
    pub silent: SilentCollectors,
}

impl Monitor {
    /// Creates a monitor without any observation.
    pub fn new(
        peers: Arc<Peers>,
        intake: Arc<Intake>,
        ordering: Arc<Ordering>,
        integrity: Arc<Integrity>,
    ) -> Arc<Self> {
        Arc::new(Self {
            process: peers.process.clone(),
            chain: peers.chain.clone(),
            peers,
            intake,
            ordering,
            integrity,
            network_health: Mutex::default(),
            storage: Mutex::default(),
            silent: SilentCollectors::default(),
        })
    }
}
