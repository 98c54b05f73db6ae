//! A peer takes part only with a ledger that has the blocks which its operator has pinned.

use crate::chain_thread::ChainThread;
use crate::join::fetch_new;
use crate::links::Links;
use crate::node::Node;
use anyhow::{Context, Result};
use e2l_ledger::proof::Pin;
use std::sync::Arc;
use std::time::Duration;

/// Pause before the others are asked again.
const PAUSE: Duration = Duration::from_secs(1);

/// Height of the highest pinned block, or 0.
pub fn pinned_height(node: &Node) -> u64 {
    node.anchor.pins().iter().map(Pin::last).max().unwrap_or(0)
}

/// Checks that this peer's ledger contradicts no pin.
///
/// # Errors
/// The ledger is on another chain.
pub fn check_pins(node: &Node) -> Result<()> {
    let newest = node.newest();
    for pin in node.anchor.pins() {
        // A header that cannot be read is repaired later, and the pins then check its replacement.
        if let Ok(Some(header)) = newest.view.header(pin.last().min(newest.header.height)) {
            pin.check(&header).context(
                "this peer's ledger must be restored: see \"An abandoned chain\" in docs/how-to/recovery.md",
            )?;
        }
    }
    Ok(())
}

/// Fetches blocks until the ledger has all pinned ones. This peer could otherwise help to make other blocks at their heights.
///
/// # Errors
/// This peer's own store or engine fails.
pub async fn fetch_pinned(node: &Arc<Node>, links: &Links, chain: &ChainThread) -> Result<()> {
    let pinned_height = pinned_height(node);
    while node.newest().header.height < pinned_height {
        let height = node.newest().header.height;
        let failures = fetch_new(node, links, chain).await?;
        links.follow_configuration();
        if node.newest().header.height == height {
            tracing::warn!(
                height,
                pinned_height,
                why = Vec::from_iter(failures.iter().map(|(actor, why)| format!("{actor}: {why:.200}")))
                    .join("; "),
                "this peer waits for the blocks in pins.json: see \"An abandoned chain\" in docs/how-to/recovery.md"
            );
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}
