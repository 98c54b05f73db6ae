//! The ledger's use of memory and disk, as RocksDB reports it.

use crate::disk::columns::{BATCHES, BLOCKS, HEADERS, LOGS, MAP, META, STATE, TRANSACTIONS, TX_INDEX, VOTES};
use crate::disk::database::Database;
use crate::disk::error::StoreError;
use rocksdb::properties::{BLOCK_CACHE_USAGE, CUR_SIZE_ALL_MEM_TABLES, LIVE_SST_FILES_SIZE};

/// The kinds of records that an operator is shown, and their columns.
const KINDS: [(&str, &[&str]); 4] = [
    ("transactions", &[TRANSACTIONS]),
    ("blocks", &[HEADERS, BLOCKS, VOTES, META]),
    ("indexes", &[LOGS, TX_INDEX, BATCHES]),
    ("state", &[STATE, MAP]),
];

/// The ledger's use of memory and disk. All values are in bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoreSizes {
    /// Size of the memtables, which hold new records. The write-ahead log has them too.
    pub buffers: u64,
    /// Size of the block cache, which also holds indexes and filters.
    pub cache: u64,
    /// Size of the table files and blob files.
    pub files: u64,
    /// Size of files and memtables, by kind: `transactions`, `blocks`, `indexes` and `state`.
    pub kinds: Vec<(&'static str, u64)>,
    /// The free space that a compaction needs, because it may copy all files of a column before it deletes
    /// any.
    pub compaction: u64,
}

impl StoreSizes {
    pub(crate) fn of(database: &Database) -> Result<Self, StoreError> {
        let property = |name: &'static str, property: &str| {
            let value = database
                .db()
                .property_int_value_cf(database.column(name)?, property);
            value
                .map(Option::unwrap_or_default)
                .map_err(|error| database.read_error(name, error))
        };
        let mut sizes = Self {
            // All columns share one cache.
            cache: property(META, BLOCK_CACHE_USAGE.as_str())?,
            ..Self::default()
        };
        for (kind, columns) in KINDS {
            let mut bytes = 0;
            for name in columns {
                let buffers = property(name, CUR_SIZE_ALL_MEM_TABLES.as_str())?;
                let files = property(name, LIVE_SST_FILES_SIZE.as_str())?
                    + property(name, "rocksdb.live-blob-file-size")?;
                sizes.buffers += buffers;
                sizes.files += files;
                bytes += buffers + files;
                if [LOGS, TX_INDEX, STATE, MAP].contains(name) {
                    sizes.compaction = sizes.compaction.max(files);
                }
            }
            sizes.kinds.push((kind, bytes));
        }
        Ok(sizes)
    }
}
