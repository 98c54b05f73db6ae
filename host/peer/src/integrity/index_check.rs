//! Checks right after a start that the transaction index is complete.
//!
//! If an index entry was removed, its transaction seems never to have existed. So this peer answers "no such
//! transaction" only after it has looked up the transactions of all blocks. The scrubber (the background
//! integrity check) also does this, but far more slowly.

use super::Integrity;
use super::damage::{Damaged, Fault, check_index_entries};
use crate::chain::Chain;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Longest time that the check works without a pause.
const SLICE: Duration = Duration::from_millis(20);
/// The pause as a multiple of the working time, so that the check takes a quarter of one core.
const REST: u32 = 3;
/// Pause before a block with a damaged index is checked again, while it is being repaired.
const PAUSE: Duration = Duration::from_secs(1);

/// Checks the index entries of all blocks that exist now, and reports damage for repair. Later blocks need no
/// check, because they are written together with their entries.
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
        "the transaction index is complete"
    );
    integrity.progress.mark_index_complete();
}

/// Checks blocks for one time slice. Returns the next height to check, and the fault there, if any.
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

/// Checks one block's index entries. The block itself is not verified: the chain of headers links it to the
/// newest header, which was verified at the start.
fn check(chain: &Chain, height: u64) -> Result<(), Fault> {
    let block = chain.store.view().block(height);
    match block.map_err(|error| Fault::of(&error, Damaged::Block(height)))? {
        Some(block) => check_index_entries(chain, &block),
        None => Ok(()),
    }
}
