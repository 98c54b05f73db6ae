//! Checks a run's safety from the replies that clients have received. It shares no code with the peer.

use anyhow::{Result, ensure};
use e2l_ledger::{Block, Digest, Envelope, Member};
use std::collections::BTreeMap;

/// A batch: its collector, and its sequence number.
pub type BatchId = (Member, u64);

/// Every header and batch that any peer has reported as final.
#[derive(Default)]
pub struct Checker {
    /// Header digests, by height.
    headers: BTreeMap<u64, Digest>,
    /// The height of each acknowledged batch.
    acknowledged: BTreeMap<BatchId, u64>,
}

impl Checker {
    /// Records that a peer has proven `header` final. Fails if another header is final at `height`.
    pub fn on_final(&mut self, height: u64, header: Digest) -> Result<()> {
        ensure!(
            *self.headers.entry(height).or_insert(header) == header,
            "two blocks {height} are final"
        );
        Ok(())
    }

    /// Records that a peer has acknowledged `batch` as final at `height`. Fails if it was acknowledged at
    /// another height.
    pub fn on_acknowledged(&mut self, batch: BatchId, height: u64) -> Result<()> {
        let first = *self.acknowledged.entry(batch.clone()).or_insert(height);
        ensure!(
            first == height,
            "batch {batch:?} is final at the heights {first} and {height}"
        );
        Ok(())
    }

    /// Returns the highest height that was reported as final.
    pub fn final_height(&self) -> u64 {
        self.headers
            .keys()
            .chain(self.acknowledged.values())
            .copied()
            .max()
            .unwrap_or(0)
    }

    /// Checks the whole ledger once every batch is acknowledged: it must have every final block, and each
    /// batch exactly once.
    pub fn check_ledger(&mut self, genesis: Digest, blocks: &[Block]) -> Result<()> {
        ensure!(
            blocks.len() as u64 >= self.final_height(),
            "the final block {} is lost",
            self.final_height()
        );
        let (mut parent, mut recorded, mut sequences) = (genesis, BTreeMap::new(), BTreeMap::new());
        for (height, block) in (1..).zip(blocks) {
            ensure!(
                block.header.previous == parent && block.is_complete(),
                "block {height} does not continue the chain"
            );
            parent = block.header.digest();
            self.on_final(height, parent)?;
            for outcome in block.outcomes().filter(|outcome| !outcome.refused) {
                let Envelope::Batch(batch) = outcome.envelope else {
                    continue;
                };
                let (sender, sequence) = (&batch.header.sender, batch.header.sequence);
                let before = sequences.insert(sender, sequence).unwrap_or(0);
                ensure!(
                    sequence == before + 1,
                    "block {height} has batch {sequence} of {sender} after its batch {before}"
                );
                recorded.insert((sender.clone(), sequence), height);
            }
        }
        for (batch, height) in &self.acknowledged {
            ensure!(
                recorded.get(batch) == Some(height),
                "batch {batch:?} was final at height {height}, and is not there"
            );
        }
        ensure!(
            recorded.len() == self.acknowledged.len(),
            "the ledger has batches that no collector has made"
        );
        Ok(())
    }
}
