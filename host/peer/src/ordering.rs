//! Owns the running Raft group. Each configuration has a group of its own, with fixed voters.
//!
//! ```text
//!   block H changes the configuration        H is final here
//!   ──── old group orders ────►│ later entries are void │ shut down ─► empty the log ─► note the group ─► vote
//! ```
//!
//! The signer file notes a group before the peer votes in it. So a peer that has lost that group's log halts, and never votes twice.
//! A peer that the old group has left behind hears of the new one, and fetches the blocks that it lacks.

use crate::application::LedgerApplication;
use crate::chain_thread::ChainThread;
use crate::links::{GroupTransport, Links};
use crate::node::Node;
use crate::options::RaftSettings;
use crate::proposer::propose;
use anyhow::{Result, bail};
use e2l_consensus::{Leadership, RaftNode, RaftOptions, RaftRole};
use e2l_core::Group;
use e2l_store::RaftLog;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::{Notify, watch};

/// This peer's part in ordering, across groups.
pub struct Ordering {
    running: Mutex<Option<(Group, Arc<RaftNode>)>>,
    leadership: watch::Sender<Leadership>,
    unknown_group: Notify,
}

impl Default for Ordering {
    fn default() -> Self {
        Self {
            running: Mutex::default(),
            leadership: watch::Sender::new(outside(0)),
            unknown_group: Notify::new(),
        }
    }
}

impl Ordering {
    /// The group in which this peer votes now, and its Raft node.
    pub fn running(&self) -> Option<(Group, Arc<RaftNode>)> {
        self.running.lock().clone()
    }

    /// Follows who leads. Outside a group this peer is a learner, and knows no leader.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    /// A Raft message has named a group that no executed block opens.
    pub fn on_unknown_group(&self) {
        self.unknown_group.notify_one();
    }

    /// Waits for such a message.
    pub async fn until_unknown_group(&self) {
        self.unknown_group.notified().await;
    }

    /// Shuts the running group down, if there is one.
    pub async fn leave(&self) {
        let running = self.running.lock().take();
        self.leadership.send_modify(|known| *known = outside(known.term));
        if let Some((_, raft)) = running {
            raft.shutdown().await;
        }
    }

    async fn follow(&self, mut leadership: watch::Receiver<Leadership>) {
        leadership.mark_changed();
        while leadership.changed().await.is_ok() {
            self.leadership
                .send_replace(leadership.borrow_and_update().clone());
        }
    }
}

fn outside(term: u64) -> Leadership {
    Leadership {
        term,
        role: RaftRole::Learner,
        leader: None,
    }
}

/// Runs one group after the other.
pub struct Groups {
    /// The peer.
    pub node: Arc<Node>,
    /// Where the running group is shown.
    pub ordering: Arc<Ordering>,
    /// Carries the messages.
    pub links: Arc<Links>,
    /// Executes what is committed.
    pub chain: ChainThread,
    /// Holds one group's entries at a time.
    pub log: RaftLog,
    /// This peer's Raft id.
    pub raft_id: u64,
    /// Timeouts, and how much of the log is kept.
    pub settings: RaftSettings,
}

impl Groups {
    /// Votes in each group whose configuration has this peer's key. Runs until the process ends. A failure stops the peer.
    pub async fn run(self) {
        loop {
            if let Err(error) = self.run_next().await {
                return self
                    .node
                    .stopping
                    .demand(format!("ordering has stopped: {error}"));
            }
        }
    }

    async fn run_next(&self) -> Result<()> {
        let (node, group) = (&self.node, self.join().await?);
        let raft = Arc::new(self.start(group).await?);
        *self.ordering.running.lock() = Some((group, raft.clone()));
        tracing::info!(
            opened_at = group.opened_by.height,
            "this peer votes in a Raft group"
        );
        let mut fatal = raft.fatal();
        tokio::select! {
            () = node.agreement.until(|agreement| agreement.group() != Some(group)) => {}
            _ = fatal.wait_for(Option::is_some) => {}
            () = self.ordering.follow(raft.leadership()) => {}
            () = propose(node, &raft, group) => {}
        }
        if let Some(why) = fatal.borrow().clone() {
            bail!(why);
        }
        self.ordering.leave().await;
        Ok(())
    }

    /// Waits until this peer may vote in a group, and has that group's log.
    async fn join(&self) -> Result<Group> {
        loop {
            let agreement = &self.node.agreement;
            agreement
                .until(|agreement| agreement.group().is_some() || agreement.can_join())
                .await;
            let (node, log) = (self.node.clone(), self.log.clone());
            tokio::task::spawn_blocking(move || node.agreement.join_group(&log)).await??;
            if let Some(group) = agreement.group() {
                return Ok(group);
            }
        }
    }

    async fn start(&self, group: Group) -> Result<RaftNode> {
        let config = self.node.anchor.config_at(group.opened_by.height + 1);
        let voters = config.voters().map(|(_, peer)| peer.raft_id).collect();
        let options = RaftOptions {
            heartbeat_ms: self.settings.heartbeat_ms,
            election_timeout_min_ms: self.settings.election_min_ms,
            election_timeout_max_ms: self.settings.election_max_ms,
            purge_after: self.settings.purge_after,
            keep: self.settings.keep,
            ..RaftOptions::new(self.raft_id, voters)
        };
        let (node, chain, links) = (self.node.clone(), self.chain.clone(), self.links.clone());
        let application = LedgerApplication::new(node, chain, links.clone(), group, config);
        let transport = GroupTransport { links, group };
        Ok(RaftNode::start(
            options,
            self.log.clone(),
            Arc::new(application),
            Arc::new(transport),
        )
        .await?)
    }
}
