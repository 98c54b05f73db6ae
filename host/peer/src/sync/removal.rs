//! Stops a peer that was removed or replaced, once the other voters no longer need its last signature.

use super::Peers;
use crate::chain::Chain;
use anyhow::{Result, bail};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often a removed peer checks whether it is still needed.
const TICK: Duration = Duration::from_millis(250);
/// How long a removed peer keeps running after the others last needed it.
const LINGER: Duration = Duration::from_secs(5);
/// How long a removed peer waits for its removal to become final.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(30);

/// Stops a peer that was removed or replaced, once the others do not need it any more.
pub async fn leave_when_removed(peers: Arc<Peers>) {
    let chain = &peers.chain;
    // Watch the executed configuration, not the final one. The other peers disconnect once the removal is
    // final for them, so this peer may never see it become final.
    while chain.me.raft_id_in(&chain.agreement.executed_config()) == chain.me.raft_id() {
        peers.process.tick().await;
    }
    let removal = chain.agreement.executed_config_from() - 1;
    wait_until_not_needed(&peers, removal).await;
    peers
        .process
        .shutdown
        .request(removal_message(chain, removal + 1));
}

/// Waits until the other voters do not need this peer's signature on the block that removes it. The tasks
/// that send this peer's votes must keep running meanwhile.
async fn wait_until_not_needed(peers: &Peers, removal: u64) {
    let chain = &peers.chain;
    if !chain.anchor.config_at(removal).is_voting_peer(chain.me.member()) {
        return;
    }
    tracing::warn!(
        height = removal,
        "this peer was removed or replaced: it runs on until that block is final for the other voters"
    );
    let _ = tokio::time::timeout(REMOVAL_TIMEOUT, chain.until_final(removal)).await;
    let mut needed = Instant::now();
    while needed.elapsed() < LINGER {
        tokio::time::sleep(TICK).await;
        if is_needed(peers) {
            needed = Instant::now();
        }
    }
}

/// Returns whether another voter may still need this removed peer.
///
/// A voter answers this peer until it sees the removal become final, and refuses this peer afterwards. An
/// unreachable voter counts as needing this peer until two other voters refuse this peer, and so have the
/// block. One is not enough, because it could be a liar that withholds the block.
fn is_needed(peers: &Peers) -> bool {
    let links = peers.links.all();
    let unreachable = links.iter().filter(|link| link.target().is_unreachable()).count();
    let is_answered = links.iter().any(|link| peers.contacts.is_linked(&link.actor));
    is_answered || (unreachable > 0 && links.len() - unreachable < 2)
}

/// Returns the shutdown message for a peer that is removed from height `from` on.
fn removal_message(chain: &Chain, from: u64) -> String {
    format!(
        "{} is not a peer of the network any more since height {from}: its ledger up to there can be read with `e2l peer audit \
         --data-dir`",
        chain.me.member()
    )
}

/// Fails if a final block has removed this peer, after waiting until the others no longer need it.
pub async fn refuse_if_removed(peers: &Peers) -> Result<()> {
    let chain = &peers.chain;
    let versions = chain.anchor.versions();
    let left = versions
        .iter()
        .rev()
        .take_while(|version| chain.me.raft_id_in(&version.config).is_none());
    let from = left.last().map_or(0, |version| version.from);
    if from == 0 {
        return Ok(());
    }
    if chain.newest().header.height + 1 == from {
        // This peer may have stopped before it sent its signature on the block that removes it. The other
        // voters may still need that signature.
        wait_until_not_needed(peers, from - 1).await;
    }
    bail!(removal_message(chain, from));
}
