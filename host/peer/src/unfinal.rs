//! Bounds the blocks that wait for endorsements.
//!
//! A leader could order any number of blocks and endorse none, or only the last. The proof of each would then hold all headers up to
//! the first block that has enough endorsements.

use crate::catch_up::keep_endorsements;
use crate::fetched::fetch_proof;
use crate::finality::Finality;
use crate::links::Link;
use crate::lookahead::check_lookahead;
use crate::node::Node;
use crate::unfinal_changes::unfinal_changes;
use e2l_ledger::PackedProposal;
use e2l_ledger::proof::FinalHeaderProof;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How many blocks an honest leader may order beyond `max_unfinal_blocks`, so that the actors can change the network.
pub(crate) const SURPLUS: u64 = 320;
/// Pause before a peer is asked again what is final.
const PAUSE: Duration = Duration::from_secs(2);

/// How long a leader is not blamed for a full pile. A follower that catches up executes blocks before it has heard their endorsements.
const GRACE: Duration = Duration::from_secs(5);

/// Since when proposals have had to wait, and the highest height that had enough endorsements then.
#[derive(Default)]
pub struct FullPile(Mutex<Option<(u64, Instant)>>);

impl FullPile {
    /// Notes that a proposal has to wait. Says whether that has lasted only a moment since the last endorsed block.
    pub fn is_recent(&self, node: &Node) -> bool {
        let endorsed = node.with_finality(Finality::provable_height);
        let mut full = self.0.lock();
        let known = full.filter(|(height, _)| *height == endorsed);
        let (_, since) = full.insert(known.unwrap_or((endorsed, Instant::now())));
        since.elapsed() < GRACE
    }
}

/// Checks that a follower may take this proposal now from the leader with this Raft id. Only executed blocks count
/// against a leader: anybody can put its name on proposals of which no block comes.
///
/// # Errors
/// Why the proposal must wait.
pub fn check_pile(node: &Node, leader: u64, proposal: &PackedProposal) -> Result<(), String> {
    let newest = node.newest().header.height;
    check_lookahead(proposal, newest)?;
    let endorsed = node.with_finality(Finality::provable_height);
    if newest.saturating_sub(endorsed) < SURPLUS {
        return Ok(());
    }
    // An honest leader may have ordered its blocks before the limit was lowered.
    let changes = unfinal_changes(node, endorsed).filter(|height| *height <= newest);
    let limits = changes.map(|height| node.anchor.config_at(height).limits.max_unfinal_blocks);
    let most = limits
        .fold(node.config().limits.max_unfinal_blocks, u64::max)
        .saturating_add(SURPLUS);
    if newest - endorsed >= most && pile_of(node, leader, endorsed) >= most {
        return Err(format!("{most} blocks of its leader wait to be final already"));
    }
    Ok(())
}

/// How many blocks above the height `endorsed` count against the leader with this Raft id. It is not known who has ordered the blocks from
/// before this process began: they count against a leader that has not endorsed them.
fn pile_of(node: &Node, leader: u64, endorsed: u64) -> u64 {
    let known = node.heights.ordered_by(&peers_of_actor(node, leader), endorsed);
    let endorsers = node.with_finality(|finality| finality.endorsed_by(endorsed.saturating_add(1)));
    let has_endorsed = node
        .config()
        .voters()
        .any(|(actor, peer)| peer.raft_id == leader && endorsers.contains(&actor.name));
    match has_endorsed {
        true => known,
        false => known.saturating_add(node.heights.started_at().saturating_sub(endorsed)),
    }
}

/// Raft ids of all peers that the actor of this one has ever had. An actor can replace its peer by itself.
pub fn peers_of_actor(node: &Node, raft_id: u64) -> BTreeSet<u64> {
    let epochs = node.anchor.epochs();
    let peers = || epochs.iter().flat_map(|epoch| epoch.config.voters());
    let actor = peers()
        .find(|(_, peer)| peer.raft_id == raft_id)
        .map(|(actor, _)| &actor.name);
    peers()
        .filter(|(other, _)| Some(&other.name) == actor)
        .map(|(_, peer)| peer.raft_id)
        .collect()
}

/// Asks another peer for endorsements while many blocks wait to be final here. An actor may give its endorsements to the
/// leader alone, and this peer would then refuse an honest leader. Runs until the process ends.
pub async fn learn_finality(node: Arc<Node>, link: Arc<Link>) {
    loop {
        let known = node.with_finality(Finality::final_height);
        tokio::time::sleep(PAUSE).await;
        let newest = node.newest().header.height;
        if node.with_finality(Finality::final_height) > known
            || newest.saturating_sub(known) < node.config().limits.max_unfinal_blocks
            || node.is_halted()
        {
            continue;
        }
        let Ok(standing) = link.standing().await else {
            continue;
        };
        let Some(proof) = proof_between(&node, &link, known, standing.final_height.min(newest)).await else {
            continue;
        };
        // The heights below need proofs of their own.
        node.missed_proofs.want(known + 1, proof.header.height);
        match keep_endorsements(&node, &proof) {
            Ok(()) => node.count_stored_endorsements(),
            Err(error) => tracing::error!(%error, "endorsements cannot be kept"),
        }
    }
}

/// A peer's proof of a height above `known` and up to `height`. A peer cannot always prove its final height: an endorsement counts for
/// all heights below it, but a proof needs all endorsements of one block. So lower heights are tried, too.
async fn proof_between(node: &Node, link: &Link, known: u64, mut height: u64) -> Option<FinalHeaderProof> {
    while height > known {
        if let Ok(proof) = fetch_proof(node, link, height).await {
            return Some(proof);
        }
        height = known.midpoint(height);
    }
    None
}
