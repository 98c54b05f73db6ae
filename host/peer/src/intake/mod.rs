//! The envelopes that this peer has admitted and that are not on the ledger yet, and the callers that wait
//! for them.
//!
//! ```text
//!   caller ─► admission ─► Pool ─► the proposer if this peer leads, or else the forwarder
//!      ▲                    │ executed
//!      └─── Waiters ◄───────┘ answered when the block is final
//! ```
//!
//! [`Intake`] holds the [`Pool`] and the [`Waiters`]. The pool is in memory and bounded. Nothing is
//! acknowledged before it is final, so a crash loses nothing: the sender retries.

mod admission;
mod decision_limit;
mod forwarder;
mod pool;
mod stale;
mod waiters;

pub use admission::{RawEnvelope, add_to_pool, check_submission, inspect, is_request_on_ledger};
pub use forwarder::{forward, refuse};
pub use pool::{Admission, Load, MAX_FORWARDED, Pooled};
pub use stale::{drop_expired, without_stale};
pub use waiters::{Answer, answers, complete};

use crate::base::{PoolOptions, Process};
use crate::chain::{BlockListener, Chain};
use crate::evidence::{EvidencePool, check_ledger_batch};
use decision_limit::DecisionLimit;
use e2l_ledger::{Block, Envelope};
use e2l_transport::refusal;
use e2l_transport::wire::refusal::Reason;
use pool::{Pool, heads_after};
use std::sync::Arc;
use waiters::Waiters;

/// The envelopes that wait for a block, and the callers that wait for their answers.
pub struct Intake {
    /// The process-wide services.
    pub process: Arc<Process>,
    /// The chain that the envelopes must continue.
    pub chain: Arc<Chain>,
    /// Keeps batches that contradict each other.
    pub evidence_pool: Arc<EvidencePool>,
    /// The waiting envelopes.
    pub pool: Pool,
    /// The waiting callers.
    pub waiters: Waiters,
    decision_limit: DecisionLimit,
}

impl Intake {
    /// Creates the intake with an empty pool.
    pub fn new(chain: Arc<Chain>, evidence_pool: Arc<EvidencePool>, options: PoolOptions) -> Arc<Self> {
        Arc::new(Self {
            process: chain.process.clone(),
            chain,
            evidence_pool,
            pool: Pool::new(options),
            waiters: Waiters::default(),
            decision_limit: DecisionLimit::default(),
        })
    }

    /// Returns whether anything waits to become final: an envelope in the pool, or an executed block.
    pub fn has_work(&self) -> bool {
        let (envelopes, _) = self.pool.load();
        envelopes > 0 || self.chain.newest().header.height > self.chain.agreement.final_height()
    }

    /// Answers every caller whose block is final.
    pub fn answer_waiters(&self) {
        let agreement = &self.chain.agreement;
        self.waiters
            .finalized(agreement.final_height(), |height| agreement.endorsers(height));
    }

    /// Answers callers whenever a block becomes final, until the process ends.
    pub async fn answer_when_final(self: Arc<Self>) {
        let mut finalized = self.chain.watch_finalized();
        loop {
            self.answer_waiters();
            // The chain has the sender, so the channel stays open.
            let _ = finalized.changed().await;
        }
    }
}

impl BlockListener for Intake {
    fn on_executed(&self, block: &Block) {
        let left = self.pool.executed(block, heads_after(block));
        let refused = block.outcomes().filter(|outcome| outcome.refused);
        // This list includes the refused envelope itself. A caller may have sent that envelope with a
        // different signature, and the block does not answer such a caller.
        let chained: Vec<_> = refused
            .flat_map(|outcome| self.pool.drop_envelope(outcome.envelope))
            .collect();
        self.waiters.executed(block);
        // Callers whose batches are in the block have just been answered, so they do not get this refusal.
        let why = "it does not follow its sender's last batch on the ledger any more: send it again";
        let dropped = refusal(Reason::Unavailable, why);
        for batch in chained.iter().chain(&left.batches) {
            self.waiters.refuse(batch, &dropped);
        }
        for rival in left.rivals {
            if let Envelope::Batch(batch) = &*rival.envelope
                && let Err(error) = check_ledger_batch(&self.evidence_pool, block, batch, &rival.certificate)
            {
                tracing::error!(%error, "cannot store evidence");
            }
        }
    }
}
