//! This peer's part in a resume (docs/how-to/recovery.md).
//!
//! ```text
//!   stopped peer:  report ──► retire ──► install          `e2l network resume` runs these [`Step`]s
//!   next start:    reach the base ──► execute the resume ──► sign it with the new key
//! ```
//!
//! Only the signers' peers do that. Any other peer [follows](follow_resume) by fetching blocks.

mod pending;
mod steps;

pub use pending::{ABANDONED, Pending};
pub use steps::Step;

use crate::links::Link;
use crate::node::Node;
use crate::off_workers::off_workers;
use e2l_reader::learn_changes_from;
use std::time::Instant;

/// Learns of a resume if a peer names a later epoch. Only a verifier that knows a resume can check its quorum certificate. If the resume has
/// abandoned blocks of this peer, the peer stops and restores its ledger.
pub async fn follow_resume(node: &Node, link: &Link) {
    let outlook = node.heard_peers.outlook(&link.actor, Instant::now());
    if outlook.is_some_and(|said| said.epoch > node.anchor.newest().epoch) {
        learn_changes(node, link).await;
    }
    let tip = node.newest().header;
    let next = node.anchor.config_at(tip.height + 1);
    if next.epoch > node.agreement.executed_config().epoch && next.root() != tip.next_config_root {
        node.must_restore("the actors have resumed the ledger from an earlier block");
    }
}

async fn learn_changes(node: &Node, link: &Link) {
    let ask = |after, epoch| async move { anyhow::Ok(link.config_changes(after, epoch).await?) };
    if let Err(error) = off_workers(learn_changes_from(&node.anchor, ask)).await {
        tracing::debug!(peer = %link.actor, %error, "no changes of the configuration from this peer");
    }
    node.configs.on_proven();
}
