//! Follows the configuration: links to the peers that vote, whether this peer votes, and whether it is still a member.

use crate::alarms::Cause;
use crate::announcer::announce;
use crate::certificates::{follow_finality, watch_for_fork};
use crate::chain_thread::ChainThread;
use crate::join::{fetch_new, no_peer_since, observe};
use crate::links::{Link, Links};
use crate::node::Node;
use crate::ordering::Ordering;
use e2l_consensus::Leadership;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::AbortHandle;

/// How often a peer checks whether it knows a leader.
const TICK: Duration = Duration::from_millis(250);
/// How long a removed peer keeps running after the others last needed it.
const LINGER: Duration = Duration::from_secs(5);
/// How long it waits to hear that its removal is final.
const FAREWELL: Duration = Duration::from_secs(30);
/// How long a peer knows no leader before it asks the others for what became final without it.
const LEADERLESS: Duration = Duration::from_secs(2);
/// Pause before a link that could not be made is tried again.
const RELINK: Duration = Duration::from_secs(5);

/// The tasks that one link has. A peer that answers slowly holds up only its own.
struct Company {
    link: Arc<Link>,
    tasks: [AbortHandle; 4],
}

impl Company {
    fn begin(node: &Arc<Node>, link: Arc<Link>, leadership: watch::Receiver<Leadership>) -> Self {
        let tasks = [
            node.run(announce(node.clone(), link.clone(), leadership)),
            node.run(watch_for_fork(node.clone(), link.clone())),
            node.run(follow_finality(node.clone(), link.clone())),
            node.run(link.clone().keep_renewed()),
        ];
        Self {
            link,
            tasks: tasks.map(|task| task.abort_handle()),
        }
    }
}

impl Drop for Company {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

/// Talks to the peers that vote, whoever they are. Runs until the process ends.
pub async fn keep_company(node: Arc<Node>, links: Arc<Links>, leadership: watch::Receiver<Leadership>) {
    let mut config = node.configs.watch_next();
    let mut finalized = node.watch_finalized();
    let mut company: BTreeMap<u64, Company> = BTreeMap::new();
    loop {
        config.mark_unchanged();
        finalized.mark_unchanged();
        links.follow_configuration();
        let wanted = links.all();
        let talks_to = |link: &Arc<Link>| wanted.iter().any(|wanted| Arc::ptr_eq(wanted, link));
        company.retain(|_, known| {
            let stays = talks_to(&known.link);
            if !stays {
                node.heard_peers.on_link(&known.link.actor, None);
                node.alarms.clear(&Cause::Conflict(known.link.actor.clone()));
            }
            stays
        });
        for link in &wanted {
            company
                .entry(link.peer.raft_id)
                .or_insert_with(|| Company::begin(&node, link.clone(), leadership.clone()));
        }
        let changed = async {
            tokio::select! {
                changed = config.changed() => changed,
                changed = finalized.changed(), if links.follows_operator() => changed,
                () = tokio::time::sleep(RELINK), if wanted.len() < links.count() || links.follows_operator() => Ok(()),
            }
        };
        if changed.await.is_err() {
            return;
        }
    }
}

/// Fetches the final blocks whenever the configuration gives this peer no vote. Runs until the process ends. A failure stops the peer.
pub async fn observe_without_vote(node: Arc<Node>, links: Arc<Links>, chain: ChainThread) {
    let mut config = node.configs.watch_next();
    loop {
        if let Err(error) = observe(&node, &links, &chain).await {
            return node.stopping.demand(error.to_string());
        }
        // The sender is a part of `node`, so the channel stays open.
        let _ = config.wait_for(|config| !node.me.votes_under(config)).await;
        tracing::warn!("this peer does not vote any more");
    }
}

/// Stops a peer that was removed or replaced, once the others do not need it any more.
pub async fn leave_when_removed(node: Arc<Node>, links: Arc<Links>) {
    // The others hang up when the removal is final for them, so this peer may never learn that it is.
    while node.me.raft_id_in(&node.agreement.executed_config()) == node.me.raft_id() {
        tokio::time::sleep(TICK).await;
    }
    let removal = node.agreement.executed_config_from() - 1;
    hand_on_removal(&node, &links, removal).await;
    node.stopping.demand(no_peer_since(&node, removal + 1));
}

/// Waits until the other voters do not need this peer's signature on the block that removes it. Its announcers must run meanwhile.
pub async fn hand_on_removal(node: &Node, links: &Links, removal: u64) {
    if !node.anchor.config_at(removal).is_voting_peer(node.me.member()) {
        return;
    }
    tracing::warn!(
        height = removal,
        "this peer was removed or replaced: it runs on until that block is final for the other voters"
    );
    let _ = tokio::time::timeout(FAREWELL, node.until_final(removal)).await;
    let mut needed = Instant::now();
    while needed.elapsed() < LINGER {
        tokio::time::sleep(TICK).await;
        if is_needed(node, links) {
            needed = Instant::now();
        }
    }
}

/// Whether another voter may still need this removed peer.
///
/// A voter answers it until the removal is final there, and refuses it afterwards. It waits for an unreachable voter until two others
/// refuse it: a single one could be a liar who withholds the block.
fn is_needed(node: &Node, links: &Links) -> bool {
    let links = links.all();
    let unreachable = links.iter().filter(|link| link.target().is_unreachable()).count();
    let is_answered = links.iter().any(|link| node.heard_peers.is_linked(&link.actor));
    is_answered || (unreachable > 0 && links.len() - unreachable < 2)
}

/// Fetches the final blocks that Raft does not bring to a voter. Runs until the process ends.
pub async fn keep_up(node: Arc<Node>, ordering: Arc<Ordering>, links: Arc<Links>, chain: ChainThread) {
    loop {
        tokio::select! {
            () = ordering.until_unknown_group() => {}
            () = until_leaderless(&ordering) => {}
            () = until_left_behind(&node, &links) => {}
        }
        if node.is_voter()
            && let Err(error) = fetch_new(&node, &links, &chain).await
        {
            tracing::error!(%error, "what became final without this peer cannot be executed");
            return;
        }
        // A liar can name an unknown group in every message.
        tokio::time::sleep(TICK).await;
    }
}

/// Waits until this peer has known no leader for [`LEADERLESS`]. It may have missed a change of the voters.
async fn until_leaderless(ordering: &Ordering) {
    let (leadership, mut heard) = (ordering.leadership(), Instant::now());
    while heard.elapsed() < LEADERLESS {
        tokio::time::sleep(TICK).await;
        if leadership.borrow().leader.is_some() {
            heard = Instant::now();
        }
    }
}

/// Waits until another peer has had the next block for so long that Raft should have brought it.
async fn until_left_behind(node: &Node, links: &Links) {
    loop {
        let height = node.newest().header.height;
        let is_ahead = |link: &Arc<Link>| node.heard_peers.heights(&link.actor).0 > height;
        let is_behind = links.all().iter().any(is_ahead);
        links.pause_before_another_copy().await;
        if is_behind && node.newest().header.height == height && !links.is_fetching() {
            return;
        }
    }
}
