//! Downloads all blocks of one peer, so that tests can check and compare them.

use crate::load::Receipt;
use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use e2l_client::LedgerClient;
use e2l_ledger::{Block, Canonical, Digest, ValidationCode};
use futures::{StreamExt, TryStreamExt};
use std::collections::BTreeMap;

/// The number of blocks that are fetched concurrently.
const AT_ONCE: usize = 32;

/// All blocks of a peer up to a height, byte for byte.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LedgerCopy {
    /// Each block's canonical encoding, starting with block 1.
    pub encoded: Vec<Bytes>,
    /// The decoded blocks, starting with block 1.
    pub blocks: Vec<Block>,
}

impl LedgerCopy {
    /// Reads blocks 1 to `height` through `client`, and checks that they form a chain that starts at the
    /// header digest `genesis`.
    ///
    /// # Errors
    /// A block cannot be read, is inconsistent, or does not follow the previous block.
    pub async fn read(client: &LedgerClient, genesis: Digest, height: u64) -> Result<Self> {
        let encoded: Vec<Bytes> = futures::stream::iter(1..=height)
            .map(|height| async move { Ok::<_, anyhow::Error>(client.block(height).await?.block) })
            .buffered(AT_ONCE)
            .try_collect()
            .await?;
        let mut blocks = Vec::with_capacity(encoded.len());
        let mut previous = genesis;
        for (bytes, height) in encoded.iter().zip(1..) {
            let block = Block::decode(bytes).with_context(|| format!("block {height}"))?;
            ensure!(
                block.header.height == height,
                "block {height} says {}",
                block.header.height
            );
            ensure!(
                block.header.previous == previous,
                "block {height} does not follow"
            );
            ensure!(block.is_consistent(), "block {height} is not consistent");
            previous = block.header.digest();
            blocks.push(block);
        }
        Ok(Self { encoded, blocks })
    }

    /// State root after the last block.
    pub fn state_root(&self) -> Option<Digest> {
        self.blocks.last().map(|block| block.header.state_root)
    }

    /// Maps each transaction's id to its block height, its index in the block, and its validation code.
    ///
    /// # Errors
    /// A transaction occurs twice.
    pub fn transactions(&self) -> Result<BTreeMap<Digest, (u64, usize, ValidationCode)>> {
        let mut all = BTreeMap::new();
        for block in &self.blocks {
            for (index, result) in block.results.iter().enumerate() {
                let place = (block.header.height, index, result.code);
                let before = all.insert(result.id, place);
                ensure!(
                    before.is_none(),
                    "transaction {} is at {before:?} and {place:?}",
                    result.id
                );
            }
        }
        Ok(all)
    }

    /// Checks that every transaction in `receipts` is valid, and occurs exactly once, at the position that
    /// the peer acknowledged.
    ///
    /// # Errors
    /// The error names the first transaction that fails the check.
    pub fn check_receipts(&self, receipts: &[Receipt]) -> Result<()> {
        let all = self.transactions()?;
        for receipt in receipts {
            for (id, offset) in receipt.transactions.iter().zip(0..) {
                let found = all.get(id);
                let index = receipt.answer.first_index as usize + offset;
                let expected = (receipt.answer.height, index, ValidationCode::Valid);
                ensure!(
                    found == Some(&expected),
                    "transaction {id} was acknowledged at {expected:?} and is at {found:?}"
                );
            }
        }
        Ok(())
    }
}
