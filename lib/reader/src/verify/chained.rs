//! Checks that consecutive final blocks, possibly from different peers, belong to one chain.

use super::source::Source;
use super::verifier::Verifier;
use crate::unproven::Unproven;
use e2l_ledger::proof::FinalHeader;
use e2l_ledger::{Block, Digest, Header};
use futures::{Stream, StreamExt};
use std::sync::{Arc, Mutex, PoisonError};

/// The number of blocks that are requested concurrently.
const AT_ONCE: usize = 8;

impl<S: Source + Clone> Verifier<S> {
    /// Streams the final blocks at consecutive `heights`, ascending or descending. `chained` checks that each
    /// block is hash-linked to the previous one.
    pub fn blocks(
        self,
        heights: impl Iterator<Item = u64>,
        chained: Arc<Chained>,
    ) -> impl Stream<Item = Result<(Block, FinalHeader), S::Error>> {
        let blocks = futures::stream::iter(heights).map(move |height| {
            let verifier = self.clone();
            async move { verifier.block(height).await }
        });
        blocks.buffered(AT_ONCE).map(move |read| {
            let (block, proven) = read?;
            chained.check(&block.header)?;
            Ok((block, proven))
        })
    }
}

/// A range of consecutive blocks that were checked.
#[derive(Debug)]
struct BlockRange {
    lowest: u64,
    /// The digest that the lowest block names as its predecessor.
    below: Digest,
    highest: u64,
    /// Digest of the highest block.
    top: Digest,
}

/// Checks the hash links of a sequence of blocks, ascending or descending. A finality proof covers a single
/// block; only the links show that the blocks belong to one chain.
#[derive(Debug, Default)]
pub struct Chained(Mutex<Option<BlockRange>>);

impl Chained {
    /// Checks that a block is hash-linked to the adjacent block that was seen before. If no adjacent block
    /// was seen, checking starts anew from this block.
    ///
    /// # Errors
    /// [`Unproven::Unlinked`]: the two blocks are not linked.
    pub fn check(&self, header: &Header) -> Result<(), Unproven> {
        let (height, digest) = (header.height, header.digest());
        let mut range = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let linked = match &mut *range {
            Some(range) if height == range.highest => digest == range.top,
            Some(range) if Some(height) == range.highest.checked_add(1) => {
                let follows = header.previous == range.top;
                (range.highest, range.top) = (height, digest);
                follows
            }
            Some(range) if height.checked_add(1) == Some(range.lowest) => {
                let followed = digest == range.below;
                (range.lowest, range.below) = (height, header.previous);
                followed
            }
            other => {
                *other = Some(BlockRange {
                    lowest: height,
                    below: header.previous,
                    highest: height,
                    top: digest,
                });
                true
            }
        };
        if linked {
            return Ok(());
        }
        Err(Unproven::Unlinked(height))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Headers of a chain; `fork` makes it another one.
    fn chain(fork: u8, count: u64) -> Vec<Header> {
        let mut previous = Digest::ZERO;
        let headers = (1..=count).map(|height| {
            let header = Header {
                network: Digest::ZERO,
                height,
                previous,
                proposal: Digest([fork; 32]),
                transactions_root: Digest::ZERO,
                transactions: 0,
                state_root: Digest::ZERO,
                config_root: Digest::ZERO,
                next_config_root: Digest::ZERO,
                time_nano: 0,
                raft_index: height,
            };
            previous = header.digest();
            header
        });
        headers.collect()
    }

    #[test]
    fn blocks_of_one_chain_follow_each_other_up_and_down() {
        let blocks = chain(1, 9);
        let chained = Chained::default();
        for index in [4, 4, 3, 2, 5, 6, 1, 7] {
            chained.check(&blocks[index]).unwrap();
        }
    }

    #[test]
    fn a_block_of_another_chain_is_refused_above_below_and_in_the_same_place() {
        let (one, other) = (chain(1, 9), chain(2, 9));
        for (first, second) in [(4, 5), (4, 3), (4, 4)] {
            let chained = Chained::default();
            chained.check(&one[first]).unwrap();
            let refused = chained.check(&other[second]);
            let height = other[second].height;
            assert!(matches!(refused, Err(Unproven::Unlinked(found)) if found == height));
        }
    }
}
