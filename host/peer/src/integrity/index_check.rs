//! "There is no such transaction" is said only when this peer has seen, since its start, that its index lacks none: an index
//! from which an entry was removed says the same as that of a ledger without the transaction. So right after the start the
//! transactions of all blocks are looked up. The background check does the same and more, but far more slowly.

use super::Integrity;
use super::damage::{Damaged, Fault, check_places};
use crate::chain::Chain;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long it works at a time.
const SLICE: Duration = Duration::from_millis(20);
/// It rests so many times as long as it has worked, and takes a quarter of one core.
const REST: u32 = 3;
/// Pause before a block whose places do not hold is looked at again: it is being repaired.
const PAUSE: Duration = Duration::from_secs(1);

/// Looks up the transactions of all blocks that are here now, and has repaired what does not hold. Blocks that come later
/// bring their places with them.
pub async fn check_index(integrity: Arc<Integrity>) {
    let (mut next, last) = (1, integrity.chain.newest().header.height);
    let begun = Instant::now();
    while next <= last {
        let (owned, from, worked) = (integrity.clone(), next, Instant::now());
        let Ok((reached, fault)) = integrity
            .process
            .blocking(move || check_some(&owned.chain, from..=last))
            .await
        else {
            return;
        };
        next = reached;
        let pause = match fault {
            None => worked.elapsed() * REST,
            Some(fault) => {
                fault.report(&integrity);
                PAUSE
            }
        };
        tokio::time::sleep(pause).await;
    }
    tracing::info!(
        blocks = last,
        seconds = begun.elapsed().as_secs(),
        "every transaction is found by its index"
    );
    integrity.progress.found_index_whole();
}

/// Checks blocks for a while; returns the next height, and what does not hold there.
fn check_some(chain: &Chain, heights: RangeInclusive<u64>) -> (u64, Option<Fault>) {
    let begun = Instant::now();
    let after = heights.end().saturating_add(1);
    for height in heights {
        if begun.elapsed() >= SLICE {
            return (height, None);
        }
        if let Err(fault) = check(chain, height) {
            return (height, Some(fault));
        }
    }
    (after, None)
}

/// What a block has is proven by the headers above it, up to the newest, whose endorsements were checked at the start.
fn check(chain: &Chain, height: u64) -> Result<(), Fault> {
    let block = chain.store.view().block(height);
    match block.map_err(|error| Fault::of(&error, Damaged::Block(height)))? {
        Some(block) => check_places(chain, &block),
        None => Ok(()),
    }
}
