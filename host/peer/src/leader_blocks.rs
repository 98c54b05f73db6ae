//! Takes blocks directly from the leader, when neither its Raft log nor a proof brings them.
//!
//! An earlier leader that lied can leave one honest peer with a block that the other cannot get: the log below the block is
//! unacceptable, or the block cannot be proven. Nothing would ever be final again. So a follower that has waited long fetches the
//! leader's blocks without proofs. It checks each proposal like one of a committed entry, cross-check included. A leader therefore gains
//! nothing that it could not do with entries (docs/decisions/0041-the-ledger-has-the-last-word.md).
//!
//! If the leader lacks the block too, a peer that has executed it takes the leader's place here (`holder` in mend_log.rs).

use crate::application::execute;
use crate::block_time::check_time;
use crate::catch_up::ordered_at;
use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::links::{Link, Links};
use crate::node::Node;
use crate::unfinal::check_pile;
use bytes::Bytes;
use e2l_consensus::{Committed, OrderedAt};
use e2l_ledger::{Block, Canonical, PackedProposal};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Most blocks that are fetched and cross-checked together.
const RUN: u32 = 64;
/// A run ends when its blocks have so many bytes.
const RUN_BYTES: usize = 16 << 20;
/// How long a run may take to come. Raft is stopped meanwhile.
const RUN_TIMEOUT: Duration = Duration::from_secs(5);
/// After this time no further run is fetched.
const TAKING: Duration = Duration::from_secs(60);

/// The blocks that a leader has above this peer's newest one.
pub struct LeaderBlocks {
    link: Arc<Link>,
    /// This peer's Raft term. No block of a later term is taken.
    term: u64,
    /// The proposals that are fetched and not executed yet, each with the entry that it was signed for.
    run: Vec<(OrderedAt, Bytes)>,
}

impl LeaderBlocks {
    /// Fetches the first block from the leader of a term. It waits for as long as the block keeps coming.
    ///
    /// # Errors
    /// The leader does not send it, or it is not acceptable.
    pub async fn fetch(node: &Node, link: Arc<Link>, term: u64) -> Result<Self, String> {
        let run = Vec::new();
        let mut this = Self { link, term, run };
        this.fetch_run(node, 1).await?;
        Ok(this)
    }

    /// Executes the leader's blocks for as long as they come. Raft must be stopped, and its log must be rewound afterwards.
    ///
    /// # Errors
    /// This peer's store or engine failed.
    pub async fn execute(
        mut self,
        node: &Node,
        links: &Links,
        chain: &ChainThread,
    ) -> Result<(), ChainError> {
        // As with every fetched block, Raft's place stays where it is.
        let marker = node.store.tip()?.raft_applied.unwrap_or_default();
        let began = Instant::now();
        loop {
            let before = node.newest().header.height;
            let entries = self.run.drain(..).map(|(ordered, proposal)| Committed {
                ordered,
                proposal: Some(proposal),
                marker: marker.clone(),
            });
            let entries = entries.collect();
            node.intentions.withdraw(before);
            execute((node, links, chain), entries, Vec::new()).await?;
            if node.newest().header.height == before || began.elapsed() >= TAKING || node.stopping.has_begun()
            {
                return Ok(());
            }
            // Whatever ends the run, the blocks that have come are executed.
            let _ = tokio::time::timeout(RUN_TIMEOUT, self.fetch_run(node, RUN)).await;
        }
    }

    /// Fetches at most `limit` proposals after the newest block, up to the first that is not acceptable.
    async fn fetch_run(&mut self, node: &Node, limit: u32) -> Result<(), String> {
        let newest = node.newest();
        let (first, mut below, mut bytes) = (newest.header.height + 1, newest.ordered, 0);
        let blocks = self.link.fetch_unproven(first, limit).await;
        let mut blocks = blocks.map_err(|status| status.message().to_owned())?;
        for height in first..first + u64::from(limit) {
            let reply = self.link.next_block(&mut blocks, RUN_TIMEOUT).await?;
            let reply = reply.ok_or_else(|| format!("it has no block {height}"))?;
            let block = Block::decode(&reply.block).map_err(|error| error.to_string())?;
            let proposal = PackedProposal::pack(&block.proposal);
            below = self.check(node, &proposal, height, &below)?;
            self.run.push((below, proposal.encode().into()));
            bytes += reply.block.len();
            if bytes >= RUN_BYTES {
                break;
            }
        }
        Ok(())
    }

    /// Checks what a follower checks before it appends an entry, and the chain does not check again. Returns the proposal's entry.
    fn check(
        &self,
        node: &Node,
        proposal: &PackedProposal,
        height: u64,
        below: &OrderedAt,
    ) -> Result<OrderedAt, String> {
        let header = &proposal.header;
        let (entry, leader) = (ordered_at(&node.anchor, header), self.link.peer.raft_id);
        if header.height != height || !entry.could_be_sent(below, self.term, leader) {
            return Err(format!("block {} of {entry} does not come next", header.height));
        }
        check_time(node, leader, header.time_nano, node.newest().header.time_nano)?;
        check_pile(node, leader, proposal).map(|()| entry)
    }
}
