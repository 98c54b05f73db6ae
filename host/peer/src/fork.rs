//! Halts this peer when another peer proves that a conflicting block is final.
//!
//! Either a leader has forked the chain, or this peer computes wrong results. A conflicting endorsement alone only raises an alarm:
//! otherwise every member could halt every peer (docs/decisions/0020-safety-by-counting.md).

use crate::alarms::Cause;
use crate::catch_up::keep_endorsements;
use crate::evidence::check_proposals;
use crate::fetched::{block_of, fetch_proof};
use crate::links::Link;
use crate::node::Node;
use e2l_ledger::Block;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_store::StoreError;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two requests for the proof of a conflicting block.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Watches one other peer's chain until the process ends.
pub async fn watch_for_fork(node: Arc<Node>, link: Arc<Link>) {
    let (actor, mut is_proven) = (&link.actor, false);
    let cause = Cause::Conflict(actor.clone());
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(height) = node.with_finality(|finality| finality.conflict(actor)) else {
            node.alarms.clear(&cause);
            continue;
        };
        let alarm = format!(
            "the peer of {actor} has endorsed another block at height {height} than this peer has: compare the ledgers with `e2l audit`"
        );
        node.alarms.raise(cause.clone(), alarm);
        if !is_proven
            && let Ok(proof) = fetch_proof(&node, &link, height).await
            && node
                .header_at(height)
                .is_some_and(|own| own != proof.header.digest())
        {
            is_proven = true;
            if let Err(error) = halt(&node, &link, &proof).await {
                tracing::error!(%error, height, "the conflicting blocks cannot be compared");
            }
        }
    }
}

/// Halts for a verified proof of a conflicting block. Keeps the evidence that the two blocks give, and says how they differ.
async fn halt(node: &Node, link: &Link, proof: &FinalHeaderProof) -> Result<(), StoreError> {
    let height = proof.header.height;
    let alarm = |difference: &str| {
        let alarm = format!(
            "this peer has halted, because the peer of {} proves that another block {height} is final{difference}",
            link.actor
        );
        node.alarms.raise(Cause::Halted, alarm);
    };
    node.halt();
    alarm("");
    keep_endorsements(node, proof)?;
    if let Ok((theirs, _)) = block_of(node, link, height).await
        && let Some(own) = node.store.view().block(height)?
    {
        alarm(&format!(": {}", first_difference(&own, &theirs)));
        check_proposals(node, &own.proposal, &theirs.proposal)?;
    }
    Ok(())
}

/// Describes the first difference between two blocks of one height.
fn first_difference(own: &Block, theirs: &Block) -> String {
    if own.header.proposal != theirs.header.proposal {
        return "a leader has sent the two peers different proposals".to_owned();
    }
    let both = own.results.iter().zip(&theirs.results).enumerate();
    let differing = both.into_iter().find(|(_, (own, theirs))| own != theirs);
    let Some((index, (own, theirs))) = differing else {
        return "all its results are the same, the state is another".to_owned();
    };
    format!(
        "the first transaction that differs is {} at index {index}: here {} with {} fuel, there {} with {}",
        theirs.id, own.code, own.fuel, theirs.code, theirs.fuel
    )
}
