//! Restarts openraft inside the process when the ledger names other voters.

use super::RaftNode;
use crate::error::ConsensusError;
use crate::instance::Instance;
use crate::log_standing::step_down;
use crate::members::Members;
use std::sync::Arc;

impl RaftNode {
    /// Whether Raft has the voters that the ledger names. A leader must propose nothing while it has others.
    pub fn has_ledgers_voters(&self) -> bool {
        self.instance.read().members == Members::of(&*self.lasting.application)
    }

    /// Gives Raft the voters that the ledger names. A leader that is among them keeps the lead. A failure ends ordering: see
    /// [`fatal`](Self::fatal).
    pub async fn adopt_voters(&self) {
        let _turn = self.lasting.appending.lock().await;
        let is_shut_down = self.is_shut_down.lock().await;
        if *is_shut_down || self.lasting.fatal.borrow().is_some() {
            return;
        }
        self.instance().retire().await;
        match self.start_again().await {
            Ok(instance) => {
                self.guard.restarted();
                *self.instance.write() = Arc::new(instance);
            }
            Err(error) => self.fail(error.to_string()),
        }
    }

    async fn start_again(&self) -> Result<Instance, ConsensusError> {
        let node = &self.lasting;
        let members = Members::of(&*node.application);
        node.log.flush()?;
        if !members.voters.contains(&node.node_id) {
            step_down(&node.log, node.node_id)?;
        }
        Instance::start(node, members).await
    }
}
