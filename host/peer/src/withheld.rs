//! Fetches the final blocks that the leader withholds from this peer.
//!
//! A leader can make blocks final with one follower, and send another nothing but heartbeats. When the leader goes, finality needs that
//! other follower, and would wait until it has executed them all. So a follower that lags and has nothing to execute asks the other followers.

use crate::catch_up::{PAGE, fetch_up_to};
use crate::chain_thread::ChainThread;
use crate::links::{Link, Links};
use crate::node::Node;
use e2l_consensus::RaftNode;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The pause after the first failed fetch.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
/// The pause after a failed fetch doubles up to this. This peer's own line may be slow, and the fetch then takes from the leader's share.
const LONGEST: Duration = Duration::from_secs(160);

/// Runs until the process ends.
pub async fn fetch_withheld(node: Arc<Node>, raft: Arc<RaftNode>, links: Arc<Links>, chain: ChainThread) {
    // When the last fetch from an actor has failed, and the pause after it. A liar's failures must not delay fetching from others.
    let mut failed: HashMap<String, (Instant, Duration)> = HashMap::new();
    loop {
        let lags: Vec<Lag> = links
            .quickest_first()
            .into_iter()
            .map(|link| Lag::behind(&node, link))
            .collect();
        // Meanwhile the leader can bring the blocks that another follower has executed.
        links.pause_before_another_copy().await;
        for lag in lags {
            let link = &lag.link;
            let failure = failed.get(&link.actor).copied();
            if failure.is_some_and(|(at, pause)| at.elapsed() < pause)
                || !is_withheld(&node, &raft, &links, &lag)
            {
                continue;
            }
            let before = node.newest().header.height;
            match fetch_up_to(&node, (&links, link), &chain, None).await {
                Ok(Err(why)) if node.newest().header.height < before + u64::from(PAGE) => {
                    tracing::debug!(peer = %link.actor, why, "blocks that the leader has not sent cannot be fetched");
                    let pause = failure.map_or(FIRST_PAUSE, |(_, pause)| LONGEST.min(2 * pause));
                    failed.insert(link.actor.clone(), (Instant::now(), pause));
                }
                Ok(_) => drop(failed.remove(&link.actor)),
                Err(error) => {
                    tracing::error!(%error, "blocks that the leader has not sent cannot be executed");
                    return;
                }
            }
        }
    }
}

/// How far this peer is behind another at some moment.
struct Lag {
    link: Arc<Link>,
    /// The height that the other peer says it has executed.
    claimed: u64,
    /// How many of those blocks this peer lacks.
    blocks: u64,
}

impl Lag {
    fn behind(node: &Node, link: Arc<Link>) -> Self {
        let claimed = node.with_finality(|finality| finality.claimed(&link.actor));
        let blocks = claimed.saturating_sub(node.newest().header.height);
        Self {
            link,
            claimed,
            blocks,
        }
    }
}

/// Whether this peer still lacks what another follower had `earlier`, and is not about to get it.
fn is_withheld(node: &Node, raft: &RaftNode, links: &Links, earlier: &Lag) -> bool {
    let (leadership, newest) = (raft.leadership().borrow().clone(), node.newest().header.height);
    let is_led_by_another = leadership
        .leader
        .is_some_and(|leader| leader != earlier.link.peer.raft_id);
    // The leader can keep a fetch running for ever. So a running fetch counts only while the lag shrinks.
    let gains = links.is_fetching() && Lag::behind(node, earlier.link.clone()).blocks < earlier.blocks;
    let is_busy = gains || node.intentions.is_cleared_at(newest + 1);
    newest < earlier.claimed && is_led_by_another && !leadership.is_leader() && !is_busy
}
