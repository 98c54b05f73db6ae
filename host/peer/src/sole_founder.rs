//! Keeps a network's only founder from beginning a second chain.
//!
//! With an empty disk that peer knows no other actor, and is a majority by itself. Nobody could tell it that the network has a history.

use crate::node::Node;
use anyhow::{Context, Result, bail};
use e2l_consensus::LogStanding;
use e2l_identity::NEW_NETWORK_FILE;
use std::path::Path;

/// Whether this peer is the only voter that its ledger knows.
fn is_alone(node: &Node) -> bool {
    let config = node.config();
    config.voters().count() == 1 && node.me.votes_under(&config)
}

/// Checks that a sole founder has data, or that its network is new.
///
/// # Errors
/// It has no block, no Raft log and no [`NEW_NETWORK_FILE`].
pub fn check_not_wiped(node: &Node, log: &LogStanding, data_dir: &Path) -> Result<()> {
    let mark = data_dir.join(NEW_NETWORK_FILE);
    if is_alone(node) && node.newest().header.height == 0 && log.reach.is_none() && !mark.exists() {
        bail!(
            "this peer is the network's only founder and has no data, so it would begin a second ledger. If other actors have joined, \
             name one's peer with `moved` in peer.toml (docs/operations/recovery.md). If the network has never run, create the empty file {}",
            mark.display()
        );
    }
    Ok(())
}

/// Deletes the [`NEW_NETWORK_FILE`]. Call it once the Raft log exists.
///
/// # Errors
/// The file cannot be deleted.
pub fn note_founded(data_dir: &Path) -> Result<()> {
    let mark = data_dir.join(NEW_NETWORK_FILE);
    if !mark.exists() {
        return Ok(());
    }
    std::fs::remove_file(&mark).with_context(|| {
        format!(
            "cannot delete {}: give this peer's user that directory",
            mark.display()
        )
    })
}
