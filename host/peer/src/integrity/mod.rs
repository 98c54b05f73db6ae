//! Owns what is known about damage to this peer's own files, and mends it.
//!
//! ```text
//!   a read ────┐                                  ┌─► single records: set aside, fetch from a peer, verify, write ─► incident
//!   scrubber ──┼─► damage report ─► repairer ─────┤
//!   a start ───┘                                  └─► state or files: set the ledger aside, and restore it from the others
//! ```
//!
//! Only proven damage is damage: a record that cannot be read now stays as it is. Nothing damaged is served, and nothing is
//! deleted. A [resume](resume) replaces a ledger in the same way, on the administrators' word.

mod backup;
mod damage;
mod incident;
mod incident_log;
mod index_check;
mod log_references;
mod open_ledger;
mod repair;
mod restore;
mod resume;
mod scrubber;

pub use backup::Backups;
pub use damage::{Damage, Damaged};
pub use incident::{Incident, readable_incidents, report_records};
pub use open_ledger::{OpenLedger, Opening};
pub use repair::Repairer;
pub use restore::restore;
pub use resume::{Pending, Step};
pub use scrubber::scrub;

use crate::base::Process;
use crate::chain::Chain;
use scrubber::ScrubProgress;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Most damage reports that wait for the repairer.
const MAX_REPORTS: usize = 64;

/// The state of this peer's files.
pub struct Integrity {
    process: Arc<Process>,
    /// The chain that is checked.
    pub chain: Arc<Chain>,
    /// How far the scrubber is.
    pub progress: ScrubProgress,
    reports: mpsc::Sender<Damage>,
}

impl Integrity {
    /// Also returns the damage reports, for the [`Repairer`].
    pub fn new(chain: Arc<Chain>) -> (Arc<Self>, mpsc::Receiver<Damage>) {
        let (reports, receiver) = mpsc::channel(MAX_REPORTS);
        let integrity = Self {
            process: chain.process.clone(),
            chain,
            progress: ScrubProgress::default(),
            reports,
        };
        (Arc::new(integrity), receiver)
    }

    /// Has damage repaired. If too much is reported at once, some is dropped, and found again later.
    pub fn report(&self, damage: Damage) {
        if let Err(error) = self.reports.try_send(damage) {
            tracing::warn!(%error, "damage was found and cannot be repaired now");
        }
    }
}
