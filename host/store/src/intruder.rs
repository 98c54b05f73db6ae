//! Plays an attacker with write access to a ledger's files, for tests. It edits raw records, and can forge
//! their checksums.

use crate::disk::checksum::{CHECKSUM_BYTES, with_checksum};
use crate::disk::columns::{
    BATCHES, BLOCKS, HEADERS, LOGS, MAP, META, STATE, TRANSACTIONS, TX_INDEX, VOTES, parse_transaction_key,
    transaction_key,
};
use crate::disk::error::StoreError;
use crate::disk::reason::Reason;
use crate::records::transactions::falsify;
use rocksdb::{DB, IteratorMode, Options};
use std::path::{Path, PathBuf};

/// A record: its column, key and value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct RawRecord {
    /// Name of the column family.
    pub column: String,
    /// The key.
    pub key: Vec<u8>,
    /// The value, checksum included.
    pub value: Vec<u8>,
}

/// Edits a ledger that no peer has open.
pub struct Intruder {
    db: DB,
    dir: PathBuf,
}

impl Intruder {
    /// All columns of a ledger.
    pub const COLUMNS: [&'static str; 10] = [
        HEADERS,
        BLOCKS,
        TRANSACTIONS,
        STATE,
        MAP,
        LOGS,
        TX_INDEX,
        BATCHES,
        VOTES,
        META,
    ];

    /// The checksummed columns whose records each belong to one block.
    pub const BLOCK_COLUMNS: [&'static str; 3] = [HEADERS, BLOCKS, TRANSACTIONS];

    /// The columns whose records have a checksum.
    pub const CHECKSUMMED_COLUMNS: [&'static str; 6] = [HEADERS, BLOCKS, TRANSACTIONS, BATCHES, VOTES, META];

    /// Opens the ledger in `dir` for raw editing.
    ///
    /// # Errors
    /// `dir` holds no database, or a peer has it open.
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        let error = |why: rocksdb::Error| StoreError::Open {
            dir: dir.to_owned(),
            why: Reason::of_database(&why, dir),
        };
        let options = Options::default();
        let columns = DB::list_cf(&options, dir).map_err(error)?;
        let db = DB::open_cf(&options, dir, columns).map_err(error)?;
        Ok(Self {
            db,
            dir: dir.to_owned(),
        })
    }

    fn failed(&self, why: impl ToString) -> StoreError {
        StoreError::Open {
            dir: self.dir.clone(),
            why: Reason::other(why.to_string()),
        }
    }

    /// All records of a column.
    ///
    /// # Errors
    /// There is no such column, or it cannot be read.
    pub fn records(&self, column: &str) -> Result<Vec<RawRecord>, StoreError> {
        let handle = self
            .db
            .cf_handle(column)
            .ok_or_else(|| self.failed("no such column"))?;
        let mut records = Vec::new();
        for item in self.db.iterator_cf(handle, IteratorMode::Start) {
            let (key, value) = item.map_err(|error| self.failed(error))?;
            records.push(RawRecord {
                column: column.to_owned(),
                key: key.into(),
                value: value.into(),
            });
        }
        Ok(records)
    }

    /// Writes a record without updating its checksum.
    ///
    /// # Errors
    /// There is no such column, or the write fails.
    pub fn put(&self, record: &RawRecord) -> Result<(), StoreError> {
        let handle = self.db.cf_handle(&record.column);
        let handle = handle.ok_or_else(|| self.failed("no such column"))?;
        let written = self.db.put_cf(handle, &record.key, &record.value);
        written.map_err(|error| self.failed(error))
    }

    /// Removes a column with all its records, as if its files had been deleted.
    ///
    /// # Errors
    /// There is no such column, or it cannot be removed.
    pub fn drop_column(&mut self, column: &str) -> Result<(), StoreError> {
        let dropped = self.db.drop_cf(column);
        dropped.map_err(|error| self.failed(error))
    }

    /// Writes a record with a freshly computed, valid checksum.
    ///
    /// # Errors
    /// The column has no checksums, or the write fails.
    pub fn put_with_checksum(&self, record: &RawRecord) -> Result<(), StoreError> {
        if !Self::CHECKSUMMED_COLUMNS.contains(&record.column.as_str()) {
            return Err(self.failed("its records have no checksum"));
        }
        let content = record.value.get(CHECKSUM_BYTES..).unwrap_or_default();
        self.put(&RawRecord {
            value: with_checksum(&record.column, &record.key, content),
            ..record.clone()
        })
    }

    /// Replaces `from` by `to` in a stored transaction's argument, and gives the record a valid checksum.
    ///
    /// # Errors
    /// There is no such transaction, its argument does not hold `from`, or the record cannot be written.
    pub fn falsify(&self, (height, index): (u64, u32), from: &[u8], to: &[u8]) -> Result<(), StoreError> {
        let key = transaction_key(height, index);
        let records = self.records(TRANSACTIONS)?.into_iter();
        // Consecutive transactions share a record, so find the last one that starts at or before this
        // transaction.
        let record = records
            .take_while(|record| record.key.as_slice() <= &key[..])
            .last();
        let found = record.and_then(|record| Some((parse_transaction_key(&record.key)?, record)));
        let Some(((_, first), mut record)) = found.filter(|((found, _), _)| *found == height) else {
            return Err(self.failed(format!(
                "there is no transaction at height {height} index {index}"
            )));
        };
        let content = record.value.get(CHECKSUM_BYTES..).unwrap_or_default();
        let falsified = falsify(content, (index - first) as usize, from, to);
        let falsified = falsified.map_err(|why| self.failed(why))?;
        record.value.splice(CHECKSUM_BYTES.., falsified);
        self.put_with_checksum(&record)
    }

    /// Removes a record.
    ///
    /// # Errors
    /// There is no such column, or the write fails.
    pub fn delete(&self, record: &RawRecord) -> Result<(), StoreError> {
        let handle = self.db.cf_handle(&record.column);
        let handle = handle.ok_or_else(|| self.failed("no such column"))?;
        let deleted = self.db.delete_cf(handle, &record.key);
        deleted.map_err(|error| self.failed(error))
    }
}
