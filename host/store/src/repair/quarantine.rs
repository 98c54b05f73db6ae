//! Keeps unchanged copies of damaged records for investigation (the *quarantine*). Also rewrites a damaged
//! block from a copy that the caller has verified.

use crate::disk::columns::{
    BATCHES, BLOCKS, HEADERS, LOGS, META, TRANSACTIONS, TX_INDEX, VOTES, batch_key, log_prefix, short_id,
    transaction_key,
};
use crate::disk::error::StoreError;
use crate::ledger::local_records::QUARANTINE;
use crate::ledger::store::LedgerStore;
use crate::ledger::votes::votes_to_discard;
use crate::ledger::write::BlockWrite;
use crate::read::origins;
use crate::read::view::View;
use crate::records::skeleton::Skeleton;
use e2l_ledger::{Block, Digest, Envelope, SignedVote, StateKey};
use rocksdb::WriteBatch;

/// Most records of a damaged log that are copied in one write batch.
const BATCH_RECORDS: usize = 4096;

impl LedgerStore {
    /// Copies a block's raw records into quarantine under the label `case`, and returns how many. Records
    /// lost to damage are skipped. Durable on return.
    ///
    /// # Errors
    /// The database cannot be read now, or this or an earlier write failed.
    pub fn quarantine_block(&self, height: u64, case: &str) -> Result<usize, StoreError> {
        let database = self.database();
        let mut batch = WriteBatch::default();
        let mut count = 0;
        let key = height.to_be_bytes();
        for column in [HEADERS, BLOCKS] {
            if let Some(record) = database.read_raw(column, &key)? {
                database.put_named(&mut batch, META, &format!("{QUARANTINE}{case}/{column}"), &record)?;
                count += 1;
            }
        }
        for column in [TRANSACTIONS, VOTES] {
            let mut iterator = database.db().raw_iterator_cf(database.column(column)?);
            iterator.seek(key);
            while let Some((key, record)) = iterator.item() {
                if !key.starts_with(&height.to_be_bytes()) {
                    break;
                }
                let name = format!("{QUARANTINE}{case}/{column}/{}", hex(key));
                database.put_named(&mut batch, META, &name, record)?;
                count += 1;
                iterator.next();
            }
            database.finish_raw(column, &iterator)?;
        }
        database.write(batch, true)?;
        Ok(count)
    }

    /// Copies the raw index entries of a verified block's transactions and batches into quarantine, and
    /// returns how many. Durable on return.
    ///
    /// # Errors
    /// The database cannot be read now, or this or an earlier write failed.
    pub fn quarantine_indexes(&self, block: &Block, case: &str) -> Result<usize, StoreError> {
        let database = self.database();
        let places = block
            .results
            .iter()
            .map(|result| (TX_INDEX, short_id(&result.id).to_vec()));
        let batches = block
            .proposal
            .envelopes
            .iter()
            .filter_map(|envelope| match &**envelope {
                Envelope::Batch(batch) => {
                    let header = &batch.header;
                    let key = batch_key(&header.sender, header.incarnation, header.sequence);
                    Some((BATCHES, key))
                }
                Envelope::Request(_) => None,
            });
        let pages = match self.view().wrong_origin_pages(block) {
            // If the pages' file is damaged, there is nothing to copy.
            Err(error) if error.is_damage() => Vec::new(),
            keys => keys?,
        };
        let pages = pages.into_iter().map(|key| (BLOCKS, key));
        let mut batch = WriteBatch::default();
        let mut count = 0;
        for (column, key) in places.chain(batches).chain(pages) {
            if let Some(record) = database.read_raw(column, &key)? {
                let name = format!("{QUARANTINE}{case}/{column}/{}", hex(&key));
                database.put_named(&mut batch, META, &name, &record)?;
                count += 1;
            }
        }
        database.write(batch, true)?;
        Ok(count)
    }

    /// Moves a transaction's wrong index entry into quarantine. Returns 1 if it existed, and otherwise 0.
    /// Durable on return.
    ///
    /// # Errors
    /// The database cannot be read now, or this or an earlier write failed.
    pub fn set_index_entry_aside(&self, id: &Digest, case: &str) -> Result<usize, StoreError> {
        let database = self.database();
        let (column, key) = (database.column(TX_INDEX)?, short_id(id));
        let mut batch = WriteBatch::default();
        let found = database.read_raw(TX_INDEX, &key)?;
        if let Some(record) = &found {
            let name = format!("{QUARANTINE}{case}/{TX_INDEX}/{}", hex(&key));
            database.put_named(&mut batch, META, &name, record)?;
        }
        batch.delete_cf(column, key);
        let _one_at_a_time = self.lock_writing();
        database.write(batch, true)?;
        self.publish(self.tip()?);
        Ok(usize::from(found.is_some()))
    }

    /// After a log was repaired, copies the old versions of the changed records into quarantine, and returns
    /// how many. `before` is a view from before the repair. Durable on return.
    ///
    /// # Errors
    /// The database cannot be read now, or this or an earlier write failed.
    pub fn quarantine_log(&self, before: &View, log: &StateKey, case: &str) -> Result<usize, StoreError> {
        let database = self.database();
        let column = database.column(LOGS)?;
        let prefix = log_prefix(log);
        let mut iterator = before.iterate(LOGS, &prefix, &end_of(&prefix))?;
        let mut batch = WriteBatch::default();
        let mut count = 0;
        while let Some((key, record)) = iterator.item() {
            let now = database.db().get_pinned_cf(column, key);
            if !now.is_ok_and(|now| now.is_some_and(|now| *now == *record)) {
                let name = format!("{QUARANTINE}{case}/{LOGS}/{}", hex(key));
                database.put_named(&mut batch, META, &name, record)?;
                count += 1;
            }
            if batch.len() >= BATCH_RECORDS {
                database.write(std::mem::take(&mut batch), false)?;
            }
            iterator.next();
        }
        database.finish_raw(LOGS, &iterator)?;
        database.write(batch, true)?;
        Ok(count)
    }

    /// Removes the endorsements for a height that are unreadable, or for which `holds` returns false. `holds`
    /// gets the actor's name and the endorsement. Not synced.
    ///
    /// # Errors
    /// The database cannot be read, `holds` fails, or this or an earlier write failed.
    pub fn discard_votes(
        &self,
        height: u64,
        holds: impl Fn(&str, &SignedVote) -> Result<bool, StoreError>,
    ) -> Result<(), StoreError> {
        let database = self.database();
        for key in votes_to_discard(database, height, holds)? {
            database.delete_now(VOTES, &key)?;
        }
        Ok(())
    }

    /// Overwrites a block's header, content and indexes. Durable on return. The caller must have verified
    /// that `block` is the final block of its height. State, logs and endorsements are not touched.
    ///
    /// # Errors
    /// The height is above the tip, or this or an earlier write failed.
    pub fn rewrite_block(&self, block: &Block) -> Result<(), StoreError> {
        let height = block.header.height;
        let bad_block = |why: String| StoreError::BadBlock { height, why };
        let _one_at_a_time = self.lock_writing();
        let tip = self.tip()?;
        if height > tip.height {
            return Err(bad_block(format!("the newest height is {}", tip.height)));
        }
        let skeleton = Skeleton::of(block).map_err(bad_block)?;
        let database = self.database();
        let mut batch = WriteBatch::default();
        let transactions = database.column(TRANSACTIONS)?;
        batch.delete_range_cf(
            transactions,
            transaction_key(height, 0),
            transaction_key(height + 1, 0),
        );
        origins::remove(database, &mut batch, height)?;
        let write = BlockWrite {
            block,
            state: Vec::new(),
            map: Default::default(),
            logs: Vec::new(),
            packed: Vec::new(),
        };
        write.put(database, &mut batch, &skeleton)?;
        database.write(batch, true)?;
        self.forget_skeleton(height);
        // Publish a new view, because the old one still sees the damaged records.
        self.publish(tip);
        Ok(())
    }
}

/// Returns a key just above all keys that start with `prefix`.
fn end_of(prefix: &[u8; 16]) -> Vec<u8> {
    match u128::from_be_bytes(*prefix).checked_add(1) {
        Some(next) => next.to_be_bytes().to_vec(),
        None => vec![0xff; 17],
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
