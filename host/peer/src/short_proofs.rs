//! Replaces long proofs of finality by the shorter ones that other peers have.
//!
//! A block is proven by endorsements of a block above it, and by all headers in between. A peer that was away, or has fetched its blocks from a
//! liar, may have the endorsements of only a few heights. Its proofs then grow with the square of the ledger. So it looks at every 32nd height,
//! and asks the others where the proof is long. If they have short proofs, none of its own keeps more than 64 headers.

use crate::catch_up::keep_endorsements;
use crate::fetched::fetch_proof;
use crate::finality::Finality;
use crate::links::{Link, Links};
use crate::node::Node;
use crate::proofs::final_header;
use e2l_store::StoreError;
use futures::future::join_all;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The distance between the heights that are checked. A proof with more headers than this is long.
const STRIDE: usize = 32;
/// Pause after each of these heights.
const PACE: Duration = Duration::from_millis(10);
/// Pause before new final heights are looked at.
const REST: Duration = Duration::from_secs(5);
/// Longest wait for another peer's proof.
const PATIENCE: Duration = Duration::from_secs(10);
/// When all heights are first looked at again. The peer that has the short proofs may have been away. The time doubles, because there may be
/// no shorter proofs at all.
const AGAIN: Duration = Duration::from_secs(3600);

/// Runs until the process ends.
pub async fn shorten_proofs(node: Arc<Node>, links: Arc<Links>) {
    let (began, mut again, mut done) = (Instant::now(), AGAIN, 0);
    loop {
        tokio::time::sleep(REST).await;
        if began.elapsed() >= again {
            (again, done) = (again * 2, 0);
        }
        let top = node.with_finality(Finality::final_height);
        let top = top - top % STRIDE as u64;
        // From the top down: each proof that is found shortens the lookups below it.
        for height in (done + 1..=top).rev().step_by(STRIDE) {
            if let Err(error) = shorten(&node, &links, height).await {
                tracing::error!(%error, "endorsements cannot be kept");
            }
            tokio::time::sleep(PACE).await;
        }
        done = top;
    }
}

/// Asks all other peers for their proofs of a height if this peer's is long, and keeps the shortest.
async fn shorten(node: &Arc<Node>, links: &Links, height: u64) -> Result<(), StoreError> {
    let own = node.clone();
    let own = tokio::task::spawn_blocking(move || Some(final_header(&own, height).ok()?.descendants.len()));
    // A proof that is missing or damaged is left to `missed_proofs.rs` and the scrubber.
    let Some(own) = own.await.ok().flatten().filter(|own| *own > STRIDE) else {
        return Ok(());
    };
    let ask = |link: Arc<Link>| async move {
        let fetched = tokio::time::timeout(PATIENCE, fetch_proof(node, &link, height)).await;
        fetched.ok()?.ok()
    };
    let proofs = join_all(links.all().into_iter().map(ask)).await;
    let shortest = proofs
        .iter()
        .flatten()
        .min_by_key(|proof| proof.descendants.len());
    if let Some(proof) = shortest.filter(|proof| proof.descendants.len() < own) {
        keep_endorsements(node, proof)?;
        node.long_proofs.clear();
    }
    Ok(())
}
