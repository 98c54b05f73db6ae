//! Reads contracts' append-only logs: their entries, and the Merkle roots of their subtrees. A stored entry
//! usually only refers to a transaction, so reading the entry reads that transaction too.

use crate::disk::columns::{LOGS, TRANSACTIONS, log_key, log_node_key, log_position, log_prefix};
use crate::disk::error::StoreError;
use crate::read::origins::OriginPage;
use crate::read::view::View;
use crate::records::log_node::STEP;
use crate::records::log_run::{self, LogItem, LogValue};
use crate::records::transactions::TransactionChunk;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::proof::perfect_root;
use e2l_ledger::{Digest, Domain, LogEntry, Provenance, StateKey};
use std::ops::Range;

/// The stored form of a log entry with its block's height, as peers exchange it to repair a log.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct LogReference {
    pub height: u64,
    pub item: LogItem,
}

/// The database records that were read for the previous log entry. The next entry usually needs the same
/// records.
#[derive(Default)]
pub(crate) struct LastRead {
    page: Option<OriginPage>,
    chunk: Option<TransactionChunk>,
    /// Bytes of all records that were decompressed so far, and of all entries' values.
    pub total_bytes: usize,
}

impl View {
    /// Returns up to `limit` entries of a log from position `from` on, each with the transaction and sender
    /// that appended it.
    ///
    /// # Errors
    /// An entry within the log's length is missing, or a record is corrupt or cannot be read.
    pub fn log_read(&self, log: &StateKey, from: u64, limit: usize) -> Result<Vec<LogEntry>, StoreError> {
        self.log_read_within(log, from, limit, usize::MAX)
    }

    /// Like [`View::log_read`], but also limits the values to `bytes` in total. The first entry is returned
    /// regardless of its size.
    ///
    /// # Errors
    /// As [`View::log_read`].
    pub fn log_read_within(
        &self,
        log: &StateKey,
        from: u64,
        limit: usize,
        bytes: usize,
    ) -> Result<Vec<LogEntry>, StoreError> {
        let (mut entries, mut used, mut last) = (Vec::new(), 0_usize, LastRead::default());
        self.each_item(log, from, limit, |position, height, item| {
            if used > bytes {
                return Ok(());
            }
            let entry = self.resolve(position, height, item, &mut last, |why| {
                self.damaged_entry(log, position, why)
            })?;
            used = used.saturating_add(entry.value.len());
            if used <= bytes || entries.is_empty() {
                entries.push(entry);
            }
            Ok(())
        })?;
        Ok(entries)
    }

    fn damaged_entry(&self, log: &StateKey, position: u64, why: String) -> StoreError {
        let name = format!("{} position {position}", String::from_utf8_lossy(log.local()));
        self.database().corrupt(LOGS, name, why)
    }

    /// Calls `f` with the position, the block's height and the stored form of each of up to `limit` log
    /// entries, from position `from` on.
    pub(crate) fn each_item(
        &self,
        log: &StateKey,
        from: u64,
        limit: usize,
        mut f: impl FnMut(u64, u64, LogItem) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let length = self.log_head(log)?.length;
        let end = length.min(from.saturating_add(u64::try_from(limit).unwrap_or(u64::MAX)));
        if from >= end {
            return Ok(());
        }
        let prefix = log_prefix(log);
        let mut iterator = self.unpositioned(LOGS, &log_key(&prefix, 0), &log_key(&prefix, end))?;
        match from {
            0 => iterator.seek(log_key(&prefix, 0)),
            // The record with entry `from` may begin at an earlier position, so seek backwards. That costs a
            // second seek when the iterator next moves forwards, which the first case avoids.
            _ => iterator.seek_for_prev(log_key(&prefix, from)),
        }
        let mut next = None;
        while next.is_none_or(|next| next < end) {
            let wanted = next.unwrap_or(from);
            let corrupt = |why: &str| self.damaged_entry(log, wanted, why.to_owned());
            let Some((key, record)) = iterator.item() else {
                self.finish(LOGS, &iterator)?;
                return Err(corrupt("it is missing"));
            };
            let first = log_position(key).filter(|first| next.map_or(*first <= from, |next| *first == next));
            let first = first.ok_or_else(|| corrupt("it is missing"))?;
            let (height, items) = log_run::read(record).ok_or_else(|| corrupt("it cannot be read"))?;
            let after = first.saturating_add(items.len() as u64);
            if after <= wanted || after > length {
                return Err(corrupt("its record has the wrong number of entries"));
            }
            for (item, position) in items
                .into_iter()
                .zip(first..)
                .filter(|(_, at)| (from..end).contains(at))
            {
                f(position, height, item)?;
            }
            next = Some(after);
            iterator.next();
        }
        Ok(())
    }

    /// Resolves a reference to the full log entry.
    pub(crate) fn resolve_reference(
        &self,
        position: u64,
        reference: LogReference,
        last: &mut LastRead,
    ) -> Result<LogEntry, StoreError> {
        let name = format!("position {position}");
        let LogReference { height, item } = reference;
        self.resolve(position, height, item, last, |why| {
            self.database().corrupt(LOGS, &name, why)
        })
    }

    fn resolve(
        &self,
        position: u64,
        height: u64,
        item: LogItem,
        last: &mut LastRead,
        corrupt: impl Fn(String) -> StoreError,
    ) -> Result<LogEntry, StoreError> {
        let LogItem { index, value } = item;
        // Report the log entry as corrupt, not the block that it names: a block that does not exist yet is
        // not damaged.
        if height == 0 || height > self.height() {
            return Err(corrupt(format!(
                "it refers to block {height}, which is not on the ledger"
            )));
        }
        let provenance = self.provenance(height, index, &mut last.page)?.ok_or_else(|| {
            corrupt(format!(
                "height {height} index {index} is no executed transaction"
            ))
        })?;
        let value = match value {
            LogValue::Inline(bytes) => bytes,
            LogValue::Whole => self.argument(&provenance, last)?.to_vec(),
            LogValue::Range { offset, length } => {
                let range = offset as usize..offset as usize + length as usize;
                let part = self.argument(&provenance, last)?.get(range);
                let part = part
                    .ok_or_else(|| corrupt("it refers to more than its transaction's argument".to_owned()))?;
                part.to_vec()
            }
        };
        last.total_bytes += value.len();
        Ok(LogEntry {
            position,
            provenance,
            value,
        })
    }

    /// If a log entry holds a copy of its transaction's argument, replaces the copy by a reference. Both
    /// forms give the same digest, so a malicious peer could otherwise send copies to make a repaired log
    /// take far more disk space.
    pub(crate) fn without_copy(
        &self,
        mut reference: LogReference,
        last: &mut LastRead,
    ) -> Result<LogReference, StoreError> {
        if let LogValue::Inline(bytes) = &reference.item.value
            && let Some(place) = self.provenance(reference.height, reference.item.index, &mut last.page)?
            && self.argument(&place, last)? == bytes.as_slice()
        {
            reference.item.value = LogValue::Whole;
        }
        Ok(reference)
    }

    /// Returns a transaction's argument, from `last` if its record is cached there.
    fn argument<'a>(&self, place: &Provenance, last: &'a mut LastRead) -> Result<&'a [u8], StoreError> {
        let (height, index) = (place.height, place.index);
        let known = last
            .chunk
            .as_ref()
            .is_some_and(|chunk| chunk.get(height, index).is_some());
        if !known {
            let chunk = self.transaction_chunk(height, index)?;
            last.total_bytes += chunk.bytes();
            last.chunk = Some(chunk);
        }
        let stored = last.chunk.as_ref().and_then(|chunk| chunk.get(height, index));
        match stored.map(|stored| stored.calls.as_slice()) {
            Some([call]) => Ok(&call.argument),
            _ => {
                let name = format!("height {height} index {index}");
                let why = "it has not exactly one call";
                Err(self.database().corrupt(TRANSACTIONS, name, why))
            }
        }
    }
}

impl View {
    /// Returns the Merkle root of a log's entries at `positions`. The range's length must be a power of two,
    /// and its start a multiple of that length.
    ///
    /// The stored roots have no checksum, so the caller must verify the result against [`View::log_head`].
    ///
    /// # Errors
    /// An entry is missing or corrupt; the database cannot be read.
    pub fn log_root(&self, log: &StateKey, positions: Range<u64>) -> Result<Digest, StoreError> {
        let count = positions.end - positions.start;
        let level = count.trailing_zeros() / STEP * STEP;
        if level == 0 {
            let entries =
                self.log_read(log, positions.start, usize::try_from(count).unwrap_or(usize::MAX))?;
            let digests: Vec<Digest> = entries.iter().map(LogEntry::leaf_digest).collect();
            return Ok(perfect_root(&digests));
        }
        let mut roots = Vec::new();
        for index in positions.start >> level..positions.end >> level {
            roots.push(match self.log_node(log, level, index)? {
                Some(root) => root,
                None => self.join(log, level, index)?,
            });
        }
        Ok(perfect_root(&roots))
    }

    /// Reads a stored subtree root without verifying it. `None` if there is none.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn log_node(&self, log: &StateKey, level: u32, index: u64) -> Result<Option<Digest>, StoreError> {
        let record = self.read(LOGS, &log_node_key(&log_prefix(log), level, index))?;
        Ok(record.and_then(|record| record.as_ref().try_into().ok().map(Digest)))
    }

    /// Computes the root of a subtree from its two halves. Used when the root is not stored.
    fn join(&self, log: &StateKey, level: u32, index: u64) -> Result<Digest, StoreError> {
        let (middle, half) = ((2 * index + 1) << (level - 1), 1 << (level - 1));
        let left = self.log_root(log, middle - half..middle)?;
        Ok(Domain::MerkleNode.hash_pair(&left, &self.log_root(log, middle..middle + half)?))
    }
}
