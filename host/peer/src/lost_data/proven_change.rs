//! Fetches the blocks up to a change of the configuration whose proof only this peer has.
//!
//! A liar can keep its endorsement from the others, and show the proof to a peer that has lost its ledger. That peer must not start
//! below the change. The others cannot prove these blocks until it has started.

use crate::catch_up::keep_endorsements;
use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::fetched::fetch_known_block;
use crate::first_good::first_good;
use crate::links::{Link, Links};
use crate::node::Node;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Digest, Header};
use std::sync::Arc;

/// Executes the blocks up to the next proven change, if another peer has them.
///
/// # Errors
/// This peer's own store or engine fails.
pub(super) async fn fetch_up_to_change(
    node: &Node,
    links: &Links,
    chain: &ChainThread,
) -> Result<(), ChainError> {
    let (height, epochs) = (node.newest().header.height, node.anchor.epochs());
    let mut changes = epochs.into_iter().filter_map(|epoch| epoch.proof);
    let Some(change) = changes.find(|change| change.finality.header.height > height) else {
        return Ok(());
    };
    let proof = &change.finality;
    let ask = |link: Arc<Link>| async move { fetch_from(node, &link, chain, proof).await };
    let fetched = first_good(links.quickest_first(), || links.pause_before_another_copy(), ask).await;
    fetched.unwrap_or_else(|failures| {
        tracing::debug!(?failures, "no peer sends the blocks up to a proven change");
        Ok(())
    })
}

/// The outer error is the other peer's fault, and the inner one is this peer's.
async fn fetch_from(
    node: &Node,
    link: &Link,
    chain: &ChainThread,
    proof: &FinalHeaderProof,
) -> Result<Result<(), ChainError>, String> {
    let headers = trace_back(node, link, &proof.header).await?;
    if let Err(error) = keep_endorsements(node, proof) {
        return Ok(Err(error.into()));
    }
    for (height, header) in headers.into_iter().rev() {
        match chain.import(fetch_known_block(link, height, header).await?).await {
            Ok(()) => {}
            Err(ChainError::Foreign { why, .. }) => return Err(why),
            Err(error) => return Ok(Err(error)),
        }
    }
    Ok(Ok(()))
}

/// The heights and header digests of the missing blocks, from `last` downwards. The blocks are not kept, because they can be large.
async fn trace_back(node: &Node, link: &Link, last: &Header) -> Result<Vec<(u64, Digest)>, String> {
    let (mut headers, mut digest) = (Vec::new(), last.digest());
    let newest = node.newest().header;
    for height in (newest.height + 1..=last.height).rev() {
        headers.push((height, digest));
        digest = fetch_known_block(link, height, digest).await?.header.previous;
    }
    if digest != newest.digest() {
        return Err(format!(
            "block {} does not descend from this peer's ledger",
            last.height
        ));
    }
    Ok(headers)
}
