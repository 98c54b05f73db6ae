//! Checks and rebuilds the records that no Merkle root covers: the indexes of transactions and batches, and
//! the stored form of log entries, which are references to transactions.

use crate::disk::columns::{
    LOGS, TX_INDEX, log_key, log_node_key, log_prefix, parse_transaction_key, short_id,
};
use crate::disk::error::StoreError;
use crate::ledger::store::LedgerStore;
use crate::ledger::write::BlockWrite;
use crate::read::logs::{LastRead, LogReference};
use crate::read::origins;
use crate::read::view::{STEP_BYTES, View};
use crate::records::log_node::LogNode;
use crate::records::log_run::{self, LogItem};
use crate::records::skeleton::Skeleton;
use borsh::BorshDeserialize;
use e2l_ledger::{Block, Digest, Envelope, KeyPrefix, LogHead, StateKey};
use rocksdb::WriteBatch;

/// Log entries read at a time.
const STRIDE: usize = 1024;
/// Another peer sends log entries as references to transactions. This peer reads at most this many bytes of
/// arguments and values to resolve the references in one response.
const REFERRED_BYTES: usize = 64 << 20;

impl View {
    /// Resolves log entries that another peer has sent as references to transactions, and appends the entries
    /// to `head`. Returns false if a reference is invalid.
    ///
    /// A reference of 13 bytes can point to megabytes. So this stops early after reading 64 MiB, and
    /// `head.length` then shows how far it got.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn append_references(&self, head: &mut LogHead, references: &[Vec<u8>]) -> Result<bool, StoreError> {
        let mut last = LastRead::default();
        for record in references {
            let Some((_, digest)) = self.follow_reference(head.length, record, &mut last)? else {
                return Ok(false);
            };
            head.append_with(digest, |_, _| {});
            if last.total_bytes >= REFERRED_BYTES {
                break;
            }
        }
        Ok(true)
    }

    /// Decodes a log reference, and computes the digest of its entry. Returns `None` if the reference is
    /// invalid.
    fn follow_reference(
        &self,
        position: u64,
        record: &[u8],
        last: &mut LastRead,
    ) -> Result<Option<(LogReference, Digest)>, StoreError> {
        let Ok(reference) = LogReference::try_from_slice(record) else {
            return Ok(None);
        };
        match self.resolve_reference(position, reference.clone(), last) {
            Ok(entry) => Ok(Some((reference, entry.leaf_digest()))),
            Err(error) if error.is_damage() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Compares the indexes with a verified block, and describes the first difference. `None` if there is
    /// none.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn index_fault(&self, block: &Block) -> Result<Option<String>, StoreError> {
        let height = block.header.height;
        for outcome in block.outcomes() {
            let first = u32::try_from(outcome.first).unwrap_or(u32::MAX);
            for (result, index) in outcome.results.iter().zip(first..) {
                let place = self.read(TX_INDEX, &short_id(&result.id))?;
                let place = place.as_deref().and_then(parse_transaction_key);
                // If an envelope was refused several times, the index points to the first refusal.
                let holds = if outcome.refused {
                    place.is_some_and(|place| place <= (height, index))
                } else {
                    place == Some((height, index))
                };
                if !holds {
                    return Ok(Some(format!(
                        "transaction {} at index {index} is not found by its id",
                        result.id
                    )));
                }
            }
            let Envelope::Batch(batch) = outcome.envelope else {
                continue;
            };
            if outcome.refused {
                continue;
            }
            let header = &batch.header;
            let place = match self.batch(&header.sender, header.incarnation, header.sequence) {
                Err(error) if error.is_damage() => None,
                other => other?,
            };
            let holds = place.is_some_and(|place| {
                (place.height, place.first_index, place.digest) == (height, first, header.digest())
            });
            if !holds {
                return Ok(Some(format!(
                    "batch {} of {} is not found by its number",
                    header.sequence, header.sender
                )));
            }
        }
        let pages = self.wrong_origin_pages(block)?.len();
        Ok((pages > 0)
            .then(|| format!("the index of senders differs from the block in {pages} of its pages")))
    }

    /// Returns the state keys of up to `limit` logs that sort after `after`, in byte order.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn logs_after(&self, after: Option<&StateKey>, limit: usize) -> Result<Vec<StateKey>, StoreError> {
        let first = after.map_or_else(
            || StateKey::from_bytes(vec![KeyPrefix::Log as u8]),
            |after| StateKey::from_bytes([after.as_bytes(), &[0]].concat()),
        );
        let end = StateKey::from_bytes(vec![KeyPrefix::Log as u8 + 1]);
        let found = self.scan(&first, &end, limit)?;
        Ok(found.into_iter().map(|(key, _)| key).collect())
    }

    /// Reads a whole log and verifies it against its [`LogHead`] in the state.
    ///
    /// # Errors
    /// An entry is missing, altered or unreadable.
    pub fn check_log(&self, log: &StateKey) -> Result<(), StoreError> {
        let mut found = LogHead::default();
        while !self.check_log_further(log, &mut found)? {}
        Ok(())
    }

    /// Verifies a log incrementally: appends its next entries, at most 1,024 or 1 MiB, to `found`.
    ///
    /// Returns true once `found` covers the whole log and equals the [`LogHead`] in the state. The log may
    /// grow between calls.
    ///
    /// # Errors
    /// An entry is missing, altered or unreadable.
    pub fn check_log_further(&self, log: &StateKey, found: &mut LogHead) -> Result<bool, StoreError> {
        let head = self.log_head(log)?;
        let damaged = |why| {
            let name = format!("log {}", String::from_utf8_lossy(log.local()));
            Err(self.database().corrupt(LOGS, name, why))
        };
        let mut nodes = Vec::new();
        for entry in self.log_read_within(log, found.length, STRIDE, STEP_BYTES)? {
            found.append_with(entry.leaf_digest(), |level, root| {
                nodes.extend(LogNode::kept(level, entry.position, root));
            });
        }
        for node in nodes {
            if self.log_node(log, node.level, node.index)? != Some(node.root) {
                return damaged("one of its subtree roots is missing or wrong");
            }
        }
        if found.length < head.length {
            return Ok(false);
        }
        if *found == head {
            return Ok(true);
        }
        damaged("its entries are not those that the state commits to")
    }

    /// Returns up to `limit` log entries from position `from` on, encoded as references to transactions.
    /// Another peer can repair its log with them.
    ///
    /// # Errors
    /// A record is missing, corrupt or cannot be read.
    pub fn log_references(
        &self,
        log: &StateKey,
        from: u64,
        limit: usize,
    ) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut found = Vec::new();
        self.each_item(log, from, limit, |_, height, item| {
            let written = borsh::to_vec(&LogReference { height, item });
            debug_assert!(written.is_ok(), "memory accepts every byte");
            found.extend(written);
            Ok(())
        })?;
        Ok(found)
    }
}

impl LedgerStore {
    /// Rebuilds the index entries of a verified block. Durable on return.
    ///
    /// # Errors
    /// This or an earlier write failed.
    pub fn rewrite_indexes(&self, block: &Block) -> Result<(), StoreError> {
        let height = block.header.height;
        let skeleton = Skeleton::of(block).map_err(|why| StoreError::BadBlock { height, why })?;
        let _one_at_a_time = self.lock_writing();
        let database = self.database();
        let mut batch = WriteBatch::default();
        // A refused envelope is indexed only if its id has no index entry yet. So first delete the entries
        // that are malformed or point beyond this block.
        for result in &block.results {
            let key = short_id(&result.id);
            let column = database.column(TX_INDEX)?;
            let place = database.db().get_pinned_cf(column, key);
            let place = place.map_err(|error| database.read_error(TX_INDEX, error))?;
            let place = place.as_deref().and_then(parse_transaction_key);
            if place.is_none_or(|place| place > (height, u32::MAX)) {
                database.delete_now(TX_INDEX, &key)?;
            }
        }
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
        self.publish(self.tip()?);
        Ok(())
    }

    /// Rebuilds a log's stored entries from `references`, up to the log's length in `view`. Durable on
    /// return.
    ///
    /// Returns false, and writes nothing, unless the references match the log's [`LogHead`] in `view`. Later
    /// entries are not touched.
    ///
    /// # Errors
    /// This or an earlier write failed, or the database cannot be read.
    pub fn rewrite_log(
        &self,
        view: &View,
        log: &StateKey,
        references: &[Vec<u8>],
    ) -> Result<bool, StoreError> {
        let head = view.log_head(log)?;
        let mut found = LogHead::default();
        let mut runs: Vec<(u64, u64, Vec<LogItem>)> = Vec::new();
        let (mut nodes, mut last) = (Vec::new(), LastRead::default());
        for (record, position) in references.iter().zip(0..) {
            let Some((reference, digest)) = view.follow_reference(position, record, &mut last)? else {
                return Ok(false);
            };
            found.append_with(digest, |level, root| {
                nodes.extend(LogNode::kept(level, position, root));
            });
            let LogReference { height, item } = view.without_copy(reference, &mut last)?;
            match runs.last_mut().filter(|(_, last, _)| *last == height) {
                Some((_, _, items)) => items.push(item),
                None => runs.push((position, height, vec![item])),
            }
        }
        if found != head {
            return Ok(false);
        }
        let database = self.database();
        let _one_at_a_time = self.lock_writing();
        let (prefix, column) = (log_prefix(log), database.column(LOGS)?);
        let mut batch = WriteBatch::default();
        // Clear the range first, so that no record with a wrong position survives.
        batch.delete_range_cf(column, log_key(&prefix, 0), log_key(&prefix, head.length));
        let mut record = Vec::new();
        for (first, height, items) in runs {
            for (first, items) in log_run::records(first, &items) {
                record.clear();
                log_run::write(height, items, &mut record);
                batch.put_cf(column, log_key(&prefix, first), &record);
            }
        }
        for node in nodes {
            let key = log_node_key(&prefix, node.level, node.index);
            batch.put_cf(column, key, node.root.as_bytes());
        }
        database.write(batch, true)?;
        self.publish(self.tip()?);
        Ok(true)
    }
}
