//! Restarts openraft inside the process: with other voters, or with a log that was rewound.

use super::RaftNode;
use crate::application::OrderedAt;
use crate::error::ConsensusError;
use crate::instance::Instance;
use crate::log_standing::step_down;
use crate::members::Members;
use crate::rewind::{holds, rewind};
use crate::terms::highest_term;
use crate::types::log_id;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// What becomes of the log at a restart.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Log {
    Kept,
    Rewound,
}

impl RaftNode {
    /// Whether Raft has the voters that the ledger names. A leader must propose nothing while it has others.
    pub fn has_ledgers_voters(&self) -> bool {
        self.instance.read().members == Members::of(&*self.lasting.application)
    }

    /// Gives Raft the voters that the ledger names. A leader that is among them keeps the lead. A failure ends ordering: see
    /// [`fatal`](Self::fatal).
    pub async fn adopt_voters(&self) {
        self.restart(Log::Kept, async {}).await;
    }

    /// Waits until this node finds that its log must be [rewound](Self::rewind), and returns why.
    pub async fn diverged(&self) -> String {
        self.lasting.progress.divergence.reported().await
    }

    /// Whether the log lacks a block's entry, although it ends at that entry's id or a later one. Such a log wins elections
    /// that it should lose, and no leader completes it. `is_meant` recognises the block's proposal.
    ///
    /// # Errors
    /// The log cannot be read.
    pub fn lacks(&self, entry: &OrderedAt, is_meant: impl Fn(&[u8]) -> bool) -> Result<bool, ConsensusError> {
        let last = self.raft().data_metrics().borrow().last_log;
        let is_purged = self.lasting.log.purged_index() > Some(entry.index);
        Ok(last >= Some(log_id(entry)) && !is_purged && !holds(&self.lasting.log, entry, is_meant)?)
    }

    /// Whether the log ends before a block's entry.
    pub fn ends_before(&self, entry: &OrderedAt) -> bool {
        self.raft().data_metrics().borrow().last_log < Some(log_id(entry))
    }

    /// Whether this node has refused a leader for its whole term, and that leader has stayed in office for at least `time`.
    pub fn refuses_leader_in_office(&self, time: Duration) -> bool {
        let term = self.lasting.leadership.borrow().term;
        self.guard.refused().is_any_in_office(term, time, Instant::now())
    }

    /// The highest term that this node accepts from another one now.
    pub fn highest_term(&self) -> u64 {
        let own = self.lasting.leadership.borrow().term;
        highest_term(own, self.lasting.application.slowest_clock_nano())
    }

    /// Index of the last entry that the application has executed or passed over.
    pub fn applied_index(&self) -> u64 {
        self.lasting.progress.applied.load(Ordering::Acquire)
    }

    /// Gives up all entries after that of the newest block, committed or not, and leaves the present term. A failure ends
    /// ordering: see [`fatal`](Self::fatal).
    pub async fn rewind(&self) {
        self.rewind_after(async {}).await;
    }

    /// Stops Raft, runs `work`, and then [rewinds](Self::rewind). No entry is applied meanwhile, so `work` may execute blocks.
    pub async fn rewind_after(&self, work: impl Future<Output = ()>) {
        self.restart(Log::Rewound, work).await;
    }

    async fn restart(&self, log: Log, work: impl Future<Output = ()>) {
        let _turn = self.appending.lock().await;
        let is_shut_down = self.is_shut_down.lock().await;
        if *is_shut_down || self.lasting.fatal.borrow().is_some() {
            return;
        }
        self.instance().retire().await;
        work.await;
        match self.start_again(log).await {
            Ok(instance) => {
                self.guard.restarted(&instance.members.voters);
                *self.instance.write() = Arc::new(instance);
            }
            Err(error) => self.fail(error.to_string()),
        }
    }

    async fn start_again(&self, log: Log) -> Result<Instance, ConsensusError> {
        let node = &self.lasting;
        let members = Members::of(&*node.application);
        node.log.flush()?;
        if log == Log::Rewound {
            node.elections.hold_back();
            rewind(&node.log, &*node.application).await?;
            node.progress.divergence.clear();
            self.guard.refused().clear();
        } else if !members.voters.contains(&node.node_id) {
            step_down(&node.log, node.node_id)?;
        }
        Instance::start(node, members).await
    }
}
