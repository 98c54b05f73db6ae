//! Tasks that follow the configuration: they maintain the links, and fetch missed blocks.

use super::Peers;
use super::announcer::announce;
use super::certificates::{follow_finality, watch_for_fork};
use super::join::{fetch_new, observe};
use super::links::Link;
use super::reported_leader::OwnOutlook;
use crate::base::Cause;
use e2l_consensus::Leadership;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::AbortHandle;

/// Least pause between two fetches of missed blocks.
const TICK: Duration = Duration::from_millis(250);
/// How long a peer may know no leader before it fetches the blocks that became final without it.
const LEADERLESS: Duration = Duration::from_secs(2);
/// Pause before a link that could not be made is tried again.
const RELINK: Duration = Duration::from_secs(5);

/// The tasks of one link, aborted on drop. A slow peer stalls only its own link's tasks.
struct LinkTasks {
    link: Arc<Link>,
    tasks: [AbortHandle; 4],
}

impl LinkTasks {
    fn begin(peers: &Arc<Peers>, link: Arc<Link>, outlook: OwnOutlook) -> Self {
        let tasks = [
            peers
                .process
                .spawn(announce(peers.clone(), link.clone(), outlook)),
            peers.process.spawn(watch_for_fork(peers.clone(), link.clone())),
            peers.process.spawn(follow_finality(peers.clone(), link.clone())),
            peers.process.spawn(link.clone().keep_renewed()),
        ];
        Self {
            link,
            tasks: tasks.map(|task| task.abort_handle()),
        }
    }
}

impl Drop for LinkTasks {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

/// Keeps a link with its tasks to each voter, as the configuration changes. Runs until the process ends.
pub async fn maintain_links(peers: Arc<Peers>, outlook: OwnOutlook) {
    let mut config = peers.chain.configs.watch_next();
    let mut finalized = peers.chain.watch_finalized();
    let mut running: BTreeMap<u64, LinkTasks> = BTreeMap::new();
    loop {
        config.mark_unchanged();
        finalized.mark_unchanged();
        peers.links.follow_configuration();
        let wanted = peers.links.all();
        let talks_to = |link: &Arc<Link>| wanted.iter().any(|wanted| Arc::ptr_eq(wanted, link));
        running.retain(|_, known| {
            let stays = talks_to(&known.link);
            if !stays {
                peers
                    .contacts
                    .on_link(&known.link.actor, None, peers.process.now_nano());
                peers
                    .process
                    .alarms
                    .clear(&Cause::Conflict(known.link.actor.clone()));
            }
            stays
        });
        for link in &wanted {
            running
                .entry(link.peer.raft_id)
                .or_insert_with(|| LinkTasks::begin(&peers, link.clone(), outlook.clone()));
        }
        let changed = async {
            tokio::select! {
                changed = config.changed() => changed,
                changed = finalized.changed(), if peers.links.follows_operator() => changed,
                () = tokio::time::sleep(RELINK), if wanted.len() < peers.links.count() || peers.links.follows_operator() => Ok(()),
            }
        };
        if changed.await.is_err() {
            return;
        }
    }
}

/// Fetches the final blocks whenever this peer is not a voter. Runs until the process ends. A failure stops
/// the peer.
pub async fn observe_without_vote(peers: Arc<Peers>) {
    let mut config = peers.chain.configs.watch_next();
    loop {
        if let Err(error) = observe(&peers).await {
            return peers.process.shutdown.request(error.to_string());
        }
        // The chain has the sender, so the channel stays open.
        let _ = config
            .wait_for(|config| !peers.chain.me.votes_under(config))
            .await;
        tracing::warn!("this peer does not vote any more");
    }
}

/// While this peer is a voter, fetches the final blocks that Raft fails to deliver to it. Runs until the
/// process ends. A failure stops the peer.
pub async fn fetch_missed_blocks(peers: Arc<Peers>, leadership: watch::Receiver<Leadership>) {
    loop {
        tokio::select! {
            () = peers.unknown_group.notified() => {}
            () = until_leaderless(&leadership) => {}
            () = until_left_behind(&peers) => {}
        }
        if peers.chain.is_voter()
            && let Err(error) = fetch_new(&peers).await
        {
            return peers
                .process
                .shutdown
                .request(format!("a fetched block cannot be executed: {error}"));
        }
        // Limit the rate, because a liar can trigger a fetch with every message, by naming an unknown Raft
        // group.
        tokio::time::sleep(TICK).await;
    }
}

/// Waits until this peer has known no leader for [`LEADERLESS`]. The cause may be that this peer has missed a
/// change of the voters.
async fn until_leaderless(leadership: &watch::Receiver<Leadership>) {
    let mut leadership = leadership.clone();
    while leadership.wait_for(|now| now.leader.is_none()).await.is_ok() {
        let led = leadership.wait_for(|now| now.leader.is_some());
        if tokio::time::timeout(LEADERLESS, led).await.is_err() {
            return;
        }
    }
}

/// Waits until another peer has had the next block for so long that Raft should have delivered it.
async fn until_left_behind(peers: &Peers) {
    loop {
        let height = peers.chain.newest().header.height;
        let is_ahead = |link: &Arc<Link>| peers.contacts.heights(&link.actor).0 > height;
        let is_behind = peers.links.all().iter().any(is_ahead);
        peers.links.pause_before_another_copy().await;
        if is_behind && peers.chain.newest().header.height == height && !peers.links.is_fetching() {
            return;
        }
    }
}
