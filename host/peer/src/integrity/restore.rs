//! Restores a ledger by executing the other peers' final blocks. It starts from the genesis or, if the ledger
//! was replaced by an older copy, from the end of that copy.

use super::incident::Incident;
use crate::chain::Chain;
use crate::sync::{Peers, fetch_new};
use anyhow::{Context, Result};
use e2l_store::RaftLog;
use std::sync::Arc;
use std::time::Duration;

/// Pause before the others are asked again.
const PAUSE: Duration = Duration::from_millis(500);
/// Rounds of fetching between two log messages that say that this peer is still waiting.
const ROUNDS_BETWEEN_NOTES: u64 = 20;

/// Fetches blocks from all voters until this peer has caught up with one of them, and there is no gap between
/// the ledger and the Raft log.
///
/// There is no timeout, because without the other peers this peer has nothing to serve. One voter is enough,
/// because the rest may be restoring too, and then do not answer.
///
/// # Errors
/// This peer's own store or execution engine failed.
pub async fn restore(peers: &Arc<Peers>, log: &RaftLog, why: String) -> Result<()> {
    let (found_nano, mut round) = (peers.process.now_nano(), 0_u64);
    let sources = loop {
        // Read the heights that the other peers claim before fetching. On a busy ledger they rise all the
        // time, so this peer would never reach the latest ones.
        let mut claims = peers.claimed_heights();
        fetch_new(peers).await?;
        let height = peers.chain.newest().header.height;
        claims.retain(|_, claimed| *claimed <= height);
        if claims.len() >= peers.chain.majority_of_others().min(1) && reaches_log(&peers.chain, log) {
            break claims;
        }
        round += 1;
        if round % ROUNDS_BETWEEN_NOTES == 2 {
            tracing::warn!(
                height,
                "waiting for the other peers, to restore the ledger from them. If they have moved or left, name a present one with \
                 `moved` in peer.toml"
            );
        }
        tokio::time::sleep(PAUSE).await;
    };
    let incident = Incident {
        repaired_from: sources
            .into_keys()
            .chain([peers.chain.me.member().actor.clone()])
            .next(),
        repaired_nano: Some(peers.process.now_nano()),
        ..Incident::at_start("ledger", why, found_nano)
    };
    incident.save(&peers.chain.store, &format!("{found_nano:020}-ledger"))?;
    peers
        .chain
        .store
        .set_restoring(None)
        .context("the ledger is restored")?;
    tracing::warn!(
        height = peers.chain.newest().header.height,
        "the ledger is restored"
    );
    Ok(())
}

/// Returns whether the ledger has the blocks of all entries that were purged from the Raft log. A log of an
/// earlier epoch is not needed.
pub fn reaches_log(chain: &Chain, log: &RaftLog) -> bool {
    let is_obsolete = matches!(log.group(), Ok(Some(group)) if group.epoch < chain.config().epoch);
    is_obsolete || log.purged_index() <= Some(chain.newest().ordered.index)
}
