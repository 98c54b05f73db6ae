//! A peer's own signatures on the headers of the last two blocks that it has executed. They are never sent to anybody.

use crate::columns::META;
use crate::error::StoreError;
use crate::ledger_store::LedgerStore;
use rocksdb::WriteBatch;

/// Two records are used in turn, because a crash can come between a receipt and its block. The `1` is the format's version.
fn name(height: u64) -> String {
    format!("tip receipt 1/{}", height % 2)
}

impl LedgerStore {
    /// Saves the receipt of the block that is written next. It becomes durable with that block.
    ///
    /// # Errors
    /// A write that failed, now or before.
    pub fn save_tip_receipt(&self, height: u64, receipt: &[u8; 64]) -> Result<(), StoreError> {
        let (database, mut batch) = (self.database(), WriteBatch::default());
        // Writing to memory cannot fail.
        let content = borsh::to_vec(receipt).unwrap_or_default();
        database.put_named(&mut batch, META, &name(height), &content)?;
        database.write(batch, false)
    }

    /// The receipt that may belong to this height. The caller must verify it.
    ///
    /// # Errors
    /// The record is corrupt or cannot be read.
    pub fn tip_receipt(&self, height: u64) -> Result<Option<[u8; 64]>, StoreError> {
        let content = self.database().get_named(META, &name(height))?;
        Ok(content.and_then(|content| borsh::from_slice(&content).ok()))
    }
}
