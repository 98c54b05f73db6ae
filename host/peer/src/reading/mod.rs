//! Builds what callers read: proofs, and the results of contract queries. The [`Reader`] has no state but
//! caches.
//!
//! ```text
//!   snapshot of a final height ─► read ─► verify as the receiver will ─► reply
//! ```
//!
//! So a damaged record causes an error that names it, and never a wrong answer.

mod collector_code;
mod collectors;
mod header_tree;
mod log_roots;
mod proofs;
mod queries;
mod read_check;

pub use collector_code::collector_code;
pub use collectors::{
    CollectorState, Heads, MAX_SENDERS, chaincodes, collectors, heads, heartbeat, interval,
};
pub use proofs::{
    checked_head, newest_value, prove_ancestry, prove_log_pages, prove_receipt, prove_sender_head,
    prove_value,
};
pub use queries::query_status;
pub use read_check::{check_reads, damaged_read};

use crate::base::Process;
use crate::chain::Chain;
use crate::integrity::Integrity;
use e2l_execution::QueryRunner;
use header_tree::HeaderTree;
use log_roots::LogRoots;
use queries::QueryThreads;
use std::sync::Arc;

/// Builds proofs and runs queries on this peer's chain.
pub struct Reader {
    process: Arc<Process>,
    /// The chain that is read.
    pub chain: Arc<Chain>,
    /// Tracks whether the indexes are complete, and receives reports of damage.
    pub integrity: Arc<Integrity>,
    /// Runs contract queries.
    pub queries: QueryThreads,
    headers: HeaderTree,
    log_roots: LogRoots,
}

impl Reader {
    /// Creates a reader with empty caches.
    pub fn new(integrity: Arc<Integrity>, runner: QueryRunner) -> Arc<Self> {
        let chain = integrity.chain.clone();
        Arc::new(Self {
            process: chain.process.clone(),
            queries: QueryThreads::new(Arc::new(runner), chain.clone()),
            chain,
            integrity,
            headers: HeaderTree::default(),
            log_roots: LogRoots::default(),
        })
    }
}
