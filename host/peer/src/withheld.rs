//! Fetches the final blocks that the leader withholds from this peer.
//!
//! A leader can make blocks final with one follower, and send another nothing but heartbeats. When the leader goes, finality needs that
//! other follower, and would wait until it has executed them all. So a follower that lags and has nothing to execute asks the other followers.

use crate::catch_up::fetch_up_to;
use crate::chain_thread::ChainThread;
use crate::links::{Link, Links};
use crate::node::Node;
use e2l_consensus::RaftNode;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long the leader has to bring a block that another follower has executed.
const PATIENCE: Duration = Duration::from_secs(5);
/// The pause after a failed fetch doubles up to this. This peer's own line may be slow, and the fetch then takes from the leader's share.
const LONGEST: Duration = Duration::from_secs(160);

/// Runs until the process ends.
pub async fn fetch_withheld(node: Arc<Node>, raft: Arc<RaftNode>, links: Arc<Links>, chain: ChainThread) {
    // When the last fetch from an actor has failed, and the pause after it. A liar's failures must not delay fetching from others.
    let mut failed: HashMap<String, (Instant, Duration)> = HashMap::new();
    loop {
        let claimed = |link: Arc<Link>| (node.with_finality(|finality| finality.claimed(&link.actor)), link);
        let claims: Vec<_> = links.quickest_first().into_iter().map(claimed).collect();
        tokio::time::sleep(PATIENCE).await;
        for (claimed, link) in claims {
            let failure = failed.get(&link.actor).copied();
            if failure.is_some_and(|(at, pause)| at.elapsed() < pause)
                || !is_withheld(&node, &raft, &links, (claimed, &link))
            {
                continue;
            }
            match fetch_up_to(&node, (&links, &link), &chain, None).await {
                Ok(Ok(())) => drop(failed.remove(&link.actor)),
                Ok(Err(why)) => {
                    tracing::debug!(peer = %link.actor, why, "blocks that the leader has not sent cannot be fetched");
                    let pause = LONGEST.min(failure.map_or(PATIENCE, |(_, pause)| pause) * 2);
                    failed.insert(link.actor.clone(), (Instant::now(), pause));
                }
                Err(error) => {
                    tracing::error!(%error, "blocks that the leader has not sent cannot be executed");
                    return;
                }
            }
        }
    }
}

/// Whether another follower claims a height that this peer has not reached, while this peer has nothing to execute.
fn is_withheld(node: &Node, raft: &RaftNode, links: &Links, (claimed, link): (u64, &Link)) -> bool {
    let (leadership, newest) = (raft.leadership().borrow().clone(), node.newest().header.height);
    let is_led_by_another = leadership
        .leader
        .is_some_and(|leader| leader != link.peer.raft_id);
    let is_busy = links.is_fetching() || node.intentions.is_cleared_at(newest + 1);
    newest < claimed && is_led_by_another && !leadership.is_leader() && !is_busy
}
