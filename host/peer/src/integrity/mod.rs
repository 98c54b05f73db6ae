//! Finds and repairs damage to this peer's own files. Also makes backups, and carries out resumes.
//!
//! ```text
//!   a read ────┐                         ┌─► single records: quarantine, fetch, verify, rewrite
//!   scrubber ──┼─► Damage ─► Repairer ───┤
//!   a start ───┘                         └─► state or files: set the ledger aside, and restore it
//! ```
//!
//! Rooms report [`Damage`] to [`Integrity`], and each repair leaves an [`Incident`]. A record that merely
//! cannot be read now is not damage, and stays as it is. Nothing damaged is served, and nothing is deleted. A
//! [resume] replaces a ledger like a restore does, when the administrators have signed it.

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
pub use open_ledger::{LedgerOpener, OpenLedger};
pub use repair::Repairer;
pub use restore::restore;
pub use resume::{InstalledResume, Step};
pub use scrubber::scrub;

use crate::base::Process;
use crate::chain::Chain;
use scrubber::ScrubProgress;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Most damage reports that wait for the repairer.
const MAX_REPORTS: usize = 64;

/// Collects reports of damage to this peer's files, and tracks the scrubber's progress.
pub struct Integrity {
    process: Arc<Process>,
    /// The chain that is checked.
    pub chain: Arc<Chain>,
    /// The scrubber's progress.
    pub progress: ScrubProgress,
    reports: mpsc::Sender<Damage>,
}

impl Integrity {
    /// Creates the integrity state. Also returns the receiver of damage reports, for the [`Repairer`].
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

    /// Queues damage for repair. If the queue is full, the report is dropped, and the damage is found again
    /// later.
    pub fn report(&self, damage: Damage) {
        if let Err(error) = self.reports.try_send(damage) {
            tracing::warn!(%error, "damage was found and cannot be repaired now");
        }
    }
}
