//! Orders envelopes into block proposals with Raft.
//!
//! ```text
//!   leader:    pool ─► proposer ───────────► Raft ─┐
//!   follower:  LedgerApplication validates ► Raft ─┴─► committed ─► executor
//! ```
//!
//! Each configuration has a Raft group of its own, with fixed voters. [`Groups`] runs one after the other,
//! and [`Ordering`] shows the current one to the other rooms.
//!
//! ```text
//!   old group orders ─► block H changes the configuration; later entries are void
//!     ─► H is final ─► shut down ─► empty the log ─► record the new group ─► vote in it
//! ```
//!
//! The signer file records a group before the peer votes in it. So a peer that has lost that group's log
//! halts, and never votes twice.

mod application;
mod backdating;
mod block_time;
mod committed;
mod lookahead;
mod pending_certificates;
mod proposal_budget;
mod proposal_cache;
mod proposer;
mod reachability;
mod transport;

pub use block_time::{check_ledger_time, compare_clocks};
pub use reachability::{does_not_call, watch_reachability};

use crate::base::RaftSettings;
use crate::intake::Intake;
use crate::sync::Peers;
use anyhow::{Result, bail};
use application::LedgerApplication;
use e2l_consensus::{Leadership, RaftNode, RaftOptions, RaftRole};
use e2l_core::Group;
use e2l_store::RaftLog;
use e2l_transport::wire::Outlook;
use parking_lot::Mutex;
use proposal_cache::ProposalCache;
use proposer::propose;
use std::sync::{Arc, Weak};
use tokio::sync::watch;
use transport::GroupTransport;

/// This peer's ordering state, which outlives each Raft group.
pub struct Ordering {
    peers: Arc<Peers>,
    intake: Arc<Intake>,
    proposals: ProposalCache,
    /// The current Raft group and its node. The reference is weak because the node holds this struct.
    /// [`Groups::run`] owns the node.
    running: Mutex<Option<(Group, Weak<RaftNode>)>>,
    leadership: watch::Sender<Leadership>,
}

impl Ordering {
    /// Creates the ordering state, without a running group.
    pub fn new(peers: Arc<Peers>, intake: Arc<Intake>) -> Arc<Self> {
        Arc::new(Self {
            peers,
            intake,
            proposals: ProposalCache::default(),
            running: Mutex::default(),
            leadership: watch::Sender::new(outside(0)),
        })
    }

    /// Returns the group in which this peer votes now, and its Raft node.
    pub fn running(&self) -> Option<(Group, Arc<RaftNode>)> {
        let (group, raft) = self.running.lock().clone()?;
        Some((group, raft.upgrade()?))
    }

    /// Returns the status that this peer announces to the other peers. It names a leader only if this peer's
    /// own Raft node knows one, never from another peer's report.
    pub fn outlook(&self) -> Outlook {
        let leadership = self.leadership.borrow().clone();
        Outlook {
            has_work: self.intake.has_work(),
            term: leadership.term,
            leader: leadership.leader.unwrap_or_default(),
            epoch: self.peers.chain.config().epoch,
        }
    }

    /// Subscribes to the Raft term, role and leader. While this peer is in no Raft group, its role is
    /// learner, and it knows no leader.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    /// Shuts the running group down, if there is one.
    pub async fn leave(&self) {
        let running = self.running();
        *self.running.lock() = None;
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

/// Runs one Raft group after the other, as the configuration changes.
pub struct Groups {
    /// The shared state in which the running group is published.
    pub ordering: Arc<Ordering>,
    /// The Raft log, which holds one group's entries at a time.
    pub log: RaftLog,
    /// This peer's Raft id.
    pub raft_id: u64,
    /// Timeouts, and how much of the log is kept.
    pub settings: RaftSettings,
}

impl Groups {
    /// Votes in each group whose configuration has this peer's key. Runs until the process ends. A failure
    /// stops the peer.
    pub async fn run(self) {
        loop {
            if let Err(error) = self.run_next().await {
                return self
                    .ordering
                    .peers
                    .process
                    .shutdown
                    .request(format!("ordering has stopped: {error}"));
            }
        }
    }

    async fn run_next(&self) -> Result<()> {
        let (ordering, group) = (&self.ordering, self.join().await?);
        let raft = Arc::new(self.start(group).await?);
        *self.ordering.running.lock() = Some((group, Arc::downgrade(&raft)));
        tracing::info!(
            opened_at = group.opened_by.height,
            "this peer votes in a Raft group"
        );
        let mut fatal = raft.fatal();
        tokio::select! {
            () = ordering.peers.chain.agreement.until(|agreement| agreement.group() != Some(group)) => {}
            _ = fatal.wait_for(Option::is_some) => {}
            () = self.ordering.follow(raft.leadership()) => {}
            () = propose(ordering, &raft, group) => {}
        }
        if let Some(why) = fatal.borrow().clone() {
            bail!(why);
        }
        self.ordering.leave().await;
        Ok(())
    }

    /// Waits until this peer may vote in a group, and assigns the Raft log to that group.
    async fn join(&self) -> Result<Group> {
        loop {
            let agreement = &self.ordering.peers.chain.agreement;
            agreement
                .until(|agreement| agreement.group().is_some() || agreement.can_join())
                .await;
            let (owned, log) = (self.ordering.clone(), self.log.clone());
            self.ordering
                .peers
                .process
                .blocking(move || owned.peers.chain.agreement.join_group(&log))
                .await??;
            if let Some(group) = agreement.group() {
                return Ok(group);
            }
        }
    }

    async fn start(&self, group: Group) -> Result<RaftNode> {
        let config = self
            .ordering
            .peers
            .chain
            .anchor
            .config_at(group.opened_by.height + 1);
        let voters = config.voters().map(|(_, peer)| peer.raft_id).collect();
        let options = RaftOptions {
            heartbeat_ms: self.settings.heartbeat_ms,
            election_timeout_min_ms: self.settings.election_min_ms,
            election_timeout_max_ms: self.settings.election_max_ms,
            purge_after: self.settings.purge_after,
            keep: self.settings.keep,
            scheduler: self.ordering.peers.process.platform.clone(),
            ..RaftOptions::new(self.raft_id, voters)
        };
        let application = LedgerApplication::new(self.ordering.clone(), group, config);
        let transport = GroupTransport {
            peers: self.ordering.peers.clone(),
            group,
        };
        Ok(RaftNode::start(
            options,
            self.log.clone(),
            Arc::new(application),
            Arc::new(transport),
        )
        .await?)
    }
}
