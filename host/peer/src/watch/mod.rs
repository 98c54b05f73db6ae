//! Owns what the operator is told: whether the ledger moves, who is away, which collectors are silent, when the disk is full, and
//! the metrics.
//!
//! ```text
//!   the other rooms ─► observation, every second ─► situation: since when ─► alarms, status, metrics, health
//! ```
//!
//! It only looks. Nothing that it finds changes what the peer does.

mod lookout;
mod metrics;
mod silence;
mod situation;
mod status;
mod storage;

pub use lookout::{look_out, tell_expiry};
pub use metrics::Watched;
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
use parking_lot::Mutex;
use silence::SilentCollectors;
use situation::Situation;
use std::sync::Arc;

/// Observes the other rooms.
pub struct Monitor {
    process: Arc<Process>,
    /// The chain that is observed.
    pub chain: Arc<Chain>,
    peers: Arc<Peers>,
    intake: Arc<Intake>,
    ordering: Arc<Ordering>,
    integrity: Arc<Integrity>,
    situation: Mutex<Situation>,
    /// The last measurement of the disk.
    storage: Mutex<Option<Storage>>,
    /// The collectors whose heartbeats have stopped.
    pub silent: SilentCollectors,
}

impl Monitor {
    /// Has observed nothing yet.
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
            situation: Mutex::default(),
            storage: Mutex::default(),
            silent: SilentCollectors::default(),
        })
    }
}
