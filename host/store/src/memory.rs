//! What the ledger's database takes, as it says itself.

use crate::database::Database;
use crate::error::StoreError;
use crate::options::column_names;
use rocksdb::properties::{BLOCK_CACHE_USAGE, CUR_SIZE_ALL_MEM_TABLES, LIVE_SST_FILES_SIZE, NUM_SNAPSHOTS};

/// Bytes in memory and in files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StoreMemory {
    /// New records in memory, those included that are being written to files.
    pub buffers: u64,
    /// Blocks, indexes and filters kept for reading.
    pub cache: u64,
    /// Table files and blob files.
    pub files: u64,
    /// Number of open snapshots. Each keeps overwritten values in the files.
    pub snapshots: u64,
}

impl StoreMemory {
    pub(crate) fn of(database: &Database) -> Result<Self, StoreError> {
        let mut found = Self::default();
        for name in column_names() {
            let column = database.column(name)?;
            let value = |property: &str| {
                let value = database.db().property_int_value_cf(column, property);
                value
                    .map(Option::unwrap_or_default)
                    .map_err(|error| database.read_error(name, error))
            };
            found.buffers += value(CUR_SIZE_ALL_MEM_TABLES.as_str())?;
            found.files += value(LIVE_SST_FILES_SIZE.as_str())? + value("rocksdb.live-blob-file-size")?;
            // All columns share one cache and the same snapshots.
            found.snapshots = value(NUM_SNAPSHOTS.as_str())?;
            found.cache = value(BLOCK_CACHE_USAGE.as_str())?;
        }
        Ok(found)
    }
}
