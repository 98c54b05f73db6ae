//! Stores *tip receipts*: a peer's own signatures on the headers of the last two blocks that it has executed.
//! They are never sent to anybody.

use crate::columns::META;
use crate::error::StoreError;
use crate::ledger_store::LedgerStore;
use rocksdb::WriteBatch;

/// Returns the record name for a height. Two records alternate, because a crash can come between a receipt
/// and its block. The `1` is the format's version.
fn name(height: u64) -> String {
    format!("tip receipt 1/{}", height % 2)
}

impl LedgerStore {
    /// Saves the peer's signature on the header of the block that is written next. It becomes durable with
    /// that block.
    ///
    /// # Errors
    /// This or an earlier write failed.
    pub fn save_tip_receipt(&self, height: u64, receipt: &[u8; 64]) -> Result<(), StoreError> {
        let (database, mut batch) = (self.database(), WriteBatch::default());
        // Writing to memory cannot fail.
        let content = borsh::to_vec(receipt).unwrap_or_default();
        database.put_named(&mut batch, META, &name(height), &content)?;
        database.write(batch, false)
    }

    /// Returns the stored signature for this height's header. It may belong to another height, so the caller
    /// must verify it.
    ///
    /// # Errors
    /// The record is corrupt or cannot be read.
    pub fn tip_receipt(&self, height: u64) -> Result<Option<[u8; 64]>, StoreError> {
        let content = self.database().get_named(META, &name(height))?;
        Ok(content.and_then(|content| borsh::from_slice(&content).ok()))
    }
}
