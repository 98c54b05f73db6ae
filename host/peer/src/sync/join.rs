//! Keeps a peer that is not a voter up to date, by fetching and executing final blocks.
//!
//! A peer does not vote before its actor is admitted, or while its actor is an auditor. A future voter first
//! catches up, and then submits a *ready request*, which makes it a voter.

use super::Peers;
use super::catch_up::fetch_up_to;
use super::removal::refuse_if_removed;
use crate::chain::{ChainError, own_request};
use anyhow::Result;
use e2l_ledger::governance::function;
use futures::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Pause before the others are asked again for new blocks.
const PAUSE: Duration = Duration::from_millis(150);
/// Pause between fetches while this peer is not admitted yet.
const ADMISSION_PAUSE: Duration = Duration::from_millis(500);
/// First and longest pause before a future voter repeats its request to start voting. The pause doubles each
/// time.
const READY_PAUSES: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(600));
/// How often a peer logs that it is still waiting to be admitted.
const REMINDER: Duration = Duration::from_secs(30);
/// Most blocks that a peer may lag and still count as caught up, because the others keep adding blocks.
const MAX_LAG: u64 = 32;

/// Fetches and executes blocks until the configuration includes this peer. Returns its Raft id.
///
/// # Errors
/// A final block has removed this peer, `check_key` fails, or the store or the execution engine fails.
pub async fn join(peers: &Arc<Peers>, check_key: impl Fn() -> Result<()>) -> Result<u64> {
    let mut logged_at: Option<Instant> = None;
    loop {
        if let Some(raft_id) = peers.chain.raft_id_in_force() {
            return Ok(raft_id);
        }
        refuse_if_removed(peers).await?;
        check_key()?;
        if logged_at.is_none_or(|at| at.elapsed() >= REMINDER) {
            logged_at = Some(Instant::now());
            tracing::warn!(
                peer = %peers.chain.me.member(),
                height = peers.chain.newest().header.height,
                "this peer's ledger does not admit it yet: it fetches blocks until `e2l peer join` or `e2l peer replace` is in force. \
                 If it makes no progress after that, name a present peer with `moved` in peer.toml"
            );
        }
        peers.links.follow_configuration();
        fetch_new(peers).await?;
        tokio::time::sleep(ADMISSION_PAUSE).await;
    }
}

/// Follows the voters' final blocks until this peer is a voter itself. For an auditor's peer it never
/// returns.
///
/// # Errors
/// This peer's own store or execution engine fails.
pub async fn observe(peers: &Arc<Peers>) -> Result<(), ChainError> {
    let chain = &peers.chain;
    let (mut attempts, mut due, mut pause) = (0, Instant::now(), READY_PAUSES.0);
    while !chain.me.votes_under(&chain.config()) {
        let before = chain.newest().header;
        fetch_new(peers).await?;
        let newest = chain.newest().header;
        let height = newest.height;
        // A ready request is valid only under the configuration that it names. So if the configuration has
        // changed, send a new request at once.
        if newest.next_config_root != before.next_config_root {
            (due, pause) = (Instant::now(), READY_PAUSES.0);
        }
        // Repeat the request until this peer is a voter, because a lying peer may report the request as final
        // and then drop it.
        let is_due = Instant::now() >= due && chain.config().is_staging_peer(chain.me.member());
        if is_due && has_caught_up(peers) {
            match submit_ready(peers, attempts).await {
                Ok(()) => tracing::info!(height, "this peer has said that it is ready to vote"),
                Err(why) => tracing::warn!(why, "this peer cannot say now that it is ready to vote"),
            }
            (attempts, due, pause) = (
                attempts + 1,
                Instant::now() + pause,
                READY_PAUSES.1.min(pause * 2),
            );
        }
        if height == before.height {
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}

/// Fetches and executes the other peers' new final blocks. Returns the reason for each actor whose peer
/// failed to deliver.
pub async fn fetch_new(peers: &Arc<Peers>) -> Result<BTreeMap<String, String>, ChainError> {
    let mut failures = BTreeMap::new();
    for link in peers.links.quickest_first() {
        if let Err(why) = fetch_up_to(peers, &link, None).await? {
            tracing::debug!(peer = %link.actor, %why, "no more blocks from this peer");
            failures.insert(link.actor.clone(), why);
        }
    }
    Ok(failures)
}

/// Returns whether a majority of the voters are at most [`MAX_LAG`] blocks ahead of this peer.
fn has_caught_up(peers: &Peers) -> bool {
    let height = peers.chain.newest().header.height.saturating_add(MAX_LAG);
    let reached = peers
        .claimed_heights()
        .into_values()
        .filter(|claimed| *claimed <= height);
    reached.count() > peers.chain.majority_of_others()
}

/// Checks that most voters can call this peer. One voter's word is not enough, because it may lie.
async fn check_callable(peers: &Peers) -> Result<(), String> {
    let links = peers.links.all();
    let answers = join_all(links.iter().map(|link| link.calls_back())).await;
    if answers.iter().flatten().count() > peers.chain.majority_of_others() {
        return Ok(());
    }
    let failures = links
        .iter()
        .zip(answers)
        .filter_map(|(link, answer)| Some(format!("{}: {:.400}", link.actor, answer.err()?)));
    Err(Vec::from_iter(failures).join("; "))
}

/// Submits the request that says that this peer is ready to vote. Each attempt tries a different peer first.
async fn submit_ready(peers: &Peers, attempt: usize) -> Result<(), String> {
    check_callable(peers).await?;
    let envelope = own_request(
        &peers.chain,
        function::READY,
        peers.chain.config().root().0.to_vec(),
    );
    let mut failed = "no peer votes".to_owned();
    let links = peers.links.all();
    for link in links.iter().cycle().skip(attempt).take(links.len()) {
        match link.submit(envelope.clone()).await {
            Ok(()) => return Ok(()),
            Err(status) => failed = format!("{}: {}", link.actor, status.message()),
        }
    }
    Err(failed)
}
