//! Takes blocks directly from a peer that has executed them, when neither Raft nor a proof brings them.
//!
//! A leader that lied can leave one honest peer with a block that the others cannot get. They give way to that block, so nothing would ever
//! be final again. A peer that has waited long therefore fetches the block without a proof. It checks the proposal like one of a committed
//! entry, cross-check included. The sender gains nothing that it could not do as a leader
//! (docs/decisions/0020-fork-disputes-and-recovery.md).

use crate::application::execute;
use crate::backdating::check_not_backdated;
use crate::block_time::{allowed_drift_ms, check_time};
use crate::catch_up::ordered_at;
use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::cross_check::{ask_all, fetch_relayed};
use crate::links::{Fetch, Link, Links};
use crate::node::Node;
use crate::unfinal::check_pile;
use bytes::Bytes;
use e2l_client::wire::GetBlockReply;
use e2l_consensus::{Committed, OrderedAt, Participation, RaftNode};
use e2l_ledger::{Block, Canonical, Digest, PackedProposal};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Streaming;

/// Most blocks that are fetched and cross-checked together.
const RUN: u32 = 64;
/// A run ends when its blocks have so many bytes.
const RUN_BYTES: usize = 16 << 20;
/// How long a run may take to come. Raft is stopped meanwhile.
const RUN_TIMEOUT: Duration = Duration::from_secs(5);
/// After this time no further run is fetched.
const TAKING: Duration = Duration::from_secs(60);

/// How the blocks come.
enum Transfer {
    /// As the answer to a call.
    Direct(Box<Streaming<GetBlockReply>>),
    /// With the calls of a peer that cannot be called.
    Relayed,
}

/// The blocks that another peer has above this peer's newest one.
pub struct UnprovenBlocks {
    link: Arc<Link>,
    /// Whether that peer is the elected leader.
    is_leader: bool,
    /// Whether this peer votes in elections.
    votes: bool,
    /// No block of a later Raft term is taken.
    highest_term: u64,
    /// Digests of the proposals that lead to the next proven change, by height.
    proven: BTreeMap<u64, Digest>,
    /// The proposals that are fetched and not executed yet, each with the entry that it was signed for.
    run: Vec<(OrderedAt, Bytes)>,
}

impl UnprovenBlocks {
    /// Fetches the first block. It waits for as long as the block keeps coming.
    ///
    /// # Errors
    /// The other peer does not send it, it is not acceptable, or too few voters answer.
    pub async fn fetch(node: &Node, raft: &RaftNode, links: &Links, link: Arc<Link>) -> Result<Self, String> {
        let mut this = Self {
            is_leader: raft.reach().leader == Some(link.peer.raft_id),
            link,
            votes: raft.participation() == Participation::Voting,
            highest_term: raft.highest_term(),
            proven: BTreeMap::new(),
            run: Vec::new(),
        };
        if !this.may_take(node, links).await {
            return Err("that peer does not lead, and no majority of the present voters answers".to_owned());
        }
        this.trace_proven_change(node).await?;
        this.fetch_run(node, 1).await?;
        Ok(this)
    }

    /// Executes the other peer's blocks for as long as they come. Raft must be stopped, and its log must be rewound afterwards.
    ///
    /// # Errors
    /// This peer's store or engine failed.
    pub async fn execute(
        mut self,
        node: &Arc<Node>,
        links: &Links,
        chain: &ChainThread,
    ) -> Result<(), ChainError> {
        // As with every fetched block, Raft's place stays where it is.
        let marker = node.store.tip()?.raft_applied.unwrap_or_default();
        let began = Instant::now();
        while self.may_take(node, links).await {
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
        Ok(())
    }

    /// Whether the sender may give this peer blocks now. Unless it was elected, a majority must answer cross-checks. One liar could
    /// otherwise fork a peer that is cut off from the rest.
    async fn may_take(&self, node: &Node, links: &Links) -> bool {
        if self.is_leader {
            return true;
        }
        let config = node.config();
        let mut voters = links.all();
        voters.retain(|link| config.voters().any(|(_, peer)| peer.raft_id == link.peer.raft_id));
        ask_all(node, &voters, 0, &[]).await;
        voters.retain(|link| node.intentions.has_answered(link.peer.raft_id));
        2 * (voters.len() + usize::from(self.votes)) > config.voters().count()
    }

    /// Collects the digests of the proposals up to the next proven change, by following their links backwards from that change.
    /// The sender may have these blocks without proofs, because a liar can show a proof to this peer alone.
    async fn trace_proven_change(&mut self, node: &Node) -> Result<(), String> {
        let newest = node.newest().header.height;
        let Some((change, mut digest)) = proven_change_from(node, newest + 1) else {
            return Ok(());
        };
        for height in (newest + 1..=change).rev() {
            let mut blocks = self.ask(node, height, 1).await?;
            let (block, _) = self.next_block(node, &mut blocks, height).await?;
            if block.proposal.header.digest() != digest {
                return Err(format!("its block {height} contradicts the final block {change}"));
            }
            self.proven.insert(height, digest);
            digest = block.proposal.header.previous;
        }
        Ok(())
    }

    /// Asks for at most `limit` blocks from a height on.
    async fn ask(&self, node: &Node, first: u64, limit: u32) -> Result<Transfer, String> {
        if node.relay.is_one_way(self.link.peer.raft_id, Instant::now()) {
            return Ok(Transfer::Relayed);
        }
        let blocks = self.link.fetch(Fetch::UnprovenBlocks, first, limit).await;
        let blocks = blocks.map_err(|status| status.message().to_owned())?;
        Ok(Transfer::Direct(Box::new(blocks)))
    }

    /// The next block of a transfer, and its size in bytes.
    async fn next_block(
        &self,
        node: &Node,
        blocks: &mut Transfer,
        height: u64,
    ) -> Result<(Block, usize), String> {
        let bytes = match blocks {
            Transfer::Direct(stream) => {
                let reply = self.link.next_block(stream, RUN_TIMEOUT).await?;
                reply.ok_or_else(|| format!("it has no block {height}"))?.block
            }
            Transfer::Relayed => fetch_relayed(node, self.link.peer.raft_id, height).await?,
        };
        let block = Block::decode(&bytes).map_err(|error| error.to_string())?;
        Ok((block, bytes.len()))
    }

    /// Fetches at most `limit` proposals after the newest block, up to the first that is not acceptable.
    async fn fetch_run(&mut self, node: &Node, limit: u32) -> Result<(), String> {
        let newest = node.newest();
        let (first, mut below, mut bytes) = (newest.header.height + 1, newest.ordered, 0);
        let mut blocks = self.ask(node, first, limit).await?;
        for height in first..first + u64::from(limit) {
            let (block, size) = self.next_block(node, &mut blocks, height).await?;
            let proposal = PackedProposal::pack(&block.proposal);
            below = self.check(node, &proposal, height, &below)?;
            self.run.push((below, proposal.encode().into()));
            bytes += size;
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
        let (entry, sender) = (ordered_at(&node.anchor, header), self.link.peer.raft_id);
        if header.height != height || !entry.could_be_sent(below, self.highest_term) {
            return Err(format!("block {} of {entry} does not come next", header.height));
        }
        if proven_change_from(node, height).is_some() && self.proven.get(&height) != Some(&header.digest()) {
            return Err(format!(
                "its block {height} is not known to lead to the next final change"
            ));
        }
        check_time(
            node,
            sender,
            allowed_drift_ms(node, height),
            header.time_nano,
            node.newest().header.time_nano,
        )
        .and_then(|()| check_not_backdated(node, sender, proposal))
        .map_err(|error| error.to_string())?;
        check_pile(node, sender, proposal).map(|()| entry)
    }
}

/// The lowest block at or above a height whose change was proven to this peer. Returns its height and the digest of its proposal.
fn proven_change_from(node: &Node, height: u64) -> Option<(u64, Digest)> {
    let mut above = node
        .anchor
        .epochs()
        .into_iter()
        .filter(|epoch| epoch.from > height);
    above.find_map(|epoch| Some((epoch.from - 1, epoch.proven_proposal?)))
}
