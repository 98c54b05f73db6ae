//! The links to the other peers, and their reported heights, clocks and leader.
//!
//! ```text
//!   for each link:  announce ◄──► votes, evidence, heights, clock
//!                   fetch ◄────── missed quorum certificates, proofs of conflicting blocks
//!   when behind:    fetch ◄────── final blocks ─► executor
//! ```
//!
//! [`Peers`] is the room's state. Its [`Links`] has one [`Link`] for each other voter.
//!
//! Nothing that another peer says is trusted. Signatures and proofs are verified before the chain sees them.
//! Heights are only claims, which decide whom to ask. A peer without a vote gets all its blocks here.

mod announcer;
mod catch_up;
mod certificates;
mod clocks;
mod contacts;
mod fetch;
mod hedged;
mod introductions;
mod join;
mod links;
mod membership;
mod removal;
mod reported_leader;
mod rollback;
mod votes;

pub use catch_up::{catch_up, fetch_up_to};
pub use fetch::{checked_proof, endorsed_block, fetch_block, fetch_one, fetch_proof};
pub use introductions::{get_introduced, learn_changes, learn_from, rotate};
pub use join::{fetch_new, join};
pub use links::{Fetch, Link, Links};
pub use membership::{fetch_missed_blocks, maintain_links, observe_without_vote};
pub use removal::leave_when_removed;
pub use reported_leader::{ReportedLeader, reported_leader};
pub use rollback::check_for_rollback;
pub use votes::{MAX_VOTES, take_certificate, take_votes};

use crate::base::Process;
use crate::chain::{Chain, ExecutorThread};
use crate::evidence::EvidencePool;
use clocks::Clocks;
use contacts::{Callers, Contacts};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::time::Instant;

/// This peer's links to the other peers, and its knowledge of them.
pub struct Peers {
    /// The process-wide services.
    pub process: Arc<Process>,
    /// This peer's own chain.
    pub chain: Arc<Chain>,
    /// The evidence against other members.
    pub evidence_pool: Arc<EvidencePool>,
    /// Executes fetched blocks.
    pub executor: ExecutorThread,
    /// The connections to the other peers.
    pub links: Links,
    /// The last known state of each other peer.
    pub contacts: Contacts,
    /// Estimates of the other peers' clocks.
    pub clocks: Clocks,
    /// When each other peer has last called.
    pub callers: Callers,
    /// Held while a vote is compared with its signer's earlier ones, and until it is stored.
    storing_votes: Mutex<()>,
    unknown_group: Notify,
}

impl Peers {
    /// Starts without any knowledge of the other peers.
    pub fn new(
        chain: Arc<Chain>,
        evidence_pool: Arc<EvidencePool>,
        executor: ExecutorThread,
        links: Links,
    ) -> Arc<Self> {
        Arc::new(Self {
            process: chain.process.clone(),
            chain,
            evidence_pool,
            executor,
            links,
            contacts: Contacts::default(),
            clocks: Clocks::new(Instant::now()),
            callers: Callers::default(),
            storing_votes: Mutex::default(),
            unknown_group: Notify::new(),
        })
    }

    /// Triggers a fetch of blocks. Call it when a Raft message names an unknown Raft group: this peer may
    /// have missed a configuration change.
    pub fn on_unknown_group(&self) {
        self.unknown_group.notify_one();
    }

    /// Returns the final height that each answering peer claims, by actor.
    pub fn claimed_heights(&self) -> BTreeMap<String, u64> {
        let claim = |link: Arc<Link>| {
            let contact = self.contacts.get(&link.actor).filter(|contact| contact.linked)?;
            Some((link.actor.clone(), contact.final_height))
        };
        self.links.all().into_iter().filter_map(claim).collect()
    }
}
