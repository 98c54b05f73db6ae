//! Fetches the final blocks that the leader withholds from this peer.
//!
//! A leader can make blocks final with one follower, and send another nothing but heartbeats. When the leader goes, finality needs that
//! other follower, and would wait until it has executed them all. So a follower that lags and has nothing to execute asks the other followers.

use crate::catch_up::fetch_up_to;
use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::links::{Link, Links};
use crate::node::Node;
use e2l_consensus::RaftNode;
use std::sync::Arc;
use std::time::Duration;

/// How long the leader has to bring a block that another follower has executed.
const PATIENCE: Duration = Duration::from_secs(5);
/// The patience doubles up to this while fetching fails. This peer's own line may be slow, and the fetch then takes from the leader's share.
const LONGEST: Duration = Duration::from_secs(160);

/// Runs until the process ends.
pub async fn fetch_withheld(node: Arc<Node>, raft: Arc<RaftNode>, links: Arc<Links>, chain: ChainThread) {
    let mut patience = PATIENCE;
    loop {
        let claimed = |link: Arc<Link>| (node.with_finality(|finality| finality.claimed(&link.actor)), link);
        let claims: Vec<_> = links.quickest_first().into_iter().map(claimed).collect();
        tokio::time::sleep(patience).await;
        match fetch_missing(&node, &raft, (&links, &chain), claims).await {
            Ok(true) => patience = PATIENCE,
            Ok(false) => patience = LONGEST.min(patience * 2),
            Err(error) => {
                tracing::error!(%error, "blocks that the leader has not sent cannot be executed");
                return;
            }
        }
    }
}

/// Fetches from the followers whose heights this peer has not reached. Returns whether every fetch has succeeded.
async fn fetch_missing(
    node: &Arc<Node>,
    raft: &RaftNode,
    (links, chain): (&Links, &ChainThread),
    claims: Vec<(u64, Arc<Link>)>,
) -> Result<bool, ChainError> {
    let mut has_succeeded = true;
    for (claimed, link) in claims {
        let (leadership, newest) = (raft.leadership().borrow().clone(), node.newest().header.height);
        let is_led_by_another = leadership
            .leader
            .is_some_and(|leader| leader != link.peer.raft_id);
        let is_busy = links.is_fetching() || node.intentions.is_cleared_at(newest + 1);
        if newest >= claimed || !is_led_by_another || leadership.is_leader() || is_busy {
            continue;
        }
        if let Err(why) = fetch_up_to(node, (links, &link), chain, None).await? {
            tracing::debug!(peer = %link.actor, why, "blocks that the leader has not sent cannot be fetched");
            has_succeeded = false;
        }
    }
    Ok(has_succeeded)
}
