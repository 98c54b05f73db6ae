//! Memory and background work of the ledger's database.

use crate::disk::columns::{BATCHES, BLOCKS, HEADERS, LOGS, MAP, META, STATE, TRANSACTIONS, TX_INDEX, VOTES};
use crate::disk::database::durable_options;
use rocksdb::{BlockBasedIndexType, BlockBasedOptions, Cache, DBCompactionStyle, DBCompressionType, Options};

/// Limits on the memory and threads of the ledger's database. The defaults stay below 200 MiB of memory in
/// all, and a small ledger takes a fraction of that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreOptions {
    /// Bytes of uncompressed blocks, indexes and filters kept for reading. Default 16 MiB.
    pub block_cache_bytes: usize,
    /// Bytes of new records kept in memory before they are written to files. While files are being written,
    /// memory use can double. Default 32 MiB, at least 2 MiB.
    pub write_buffer_bytes: usize,
    /// Threads for writing and compacting files. Default 2.
    pub background_jobs: u16,
    /// Bytes of cached block skeletons (a block's envelope headers, without the calls), which reading log
    /// entries needs. A block with one batch takes 1 KB, and a block with a thousand requests 500 KB. Default
    /// 8 MiB.
    pub skeleton_cache_bytes: usize,
    /// Bytes of the Merkle map's upper levels that stay in memory once they are written. Default 80 MiB.
    pub map_cache_bytes: usize,
    /// After this many changed keys, the changed pages of one sixteenth of the Merkle map are written. A start applies
    /// up to 16 times as many changes again. Default 16,384.
    pub map_flush_changes: u64,
}

impl Default for StoreOptions {
    fn default() -> Self {
        Self {
            block_cache_bytes: 16 << 20,
            write_buffer_bytes: 32 << 20,
            background_jobs: 2,
            skeleton_cache_bytes: 8 << 20,
            map_cache_bytes: 80 << 20,
            map_flush_changes: 16_384,
        }
    }
}

/// For each column family: its percentage of the write buffers, its table block size in KiB, and its access
/// pattern. Larger blocks compress better; smaller ones make point lookups cheaper.
const COLUMNS: [(&str, Shape); 10] = [
    (TRANSACTIONS, Shape(20, 16, Records::Packed)),
    (LOGS, Shape(16, 8, Records::Ranged)),
    (TX_INDEX, Shape(18, 8, Records::Hashes)),
    (STATE, Shape(14, 8, Records::Keyed)),
    (MAP, Shape(20, 4, Records::Hashes)),
    (BLOCKS, Shape(4, 16, Records::Appended)),
    (HEADERS, Shape(2, 8, Records::Appended)),
    (BATCHES, Shape(2, 8, Records::Keyed)),
    (VOTES, Shape(2, 8, Records::Appended)),
    (META, Shape(2, 4, Records::Ranged)),
];

/// Names of the ledger's columns.
pub(crate) fn column_names() -> impl Iterator<Item = &'static str> {
    COLUMNS.iter().map(|(name, _)| *name)
}

#[derive(Clone, Copy)]
struct Shape(usize, usize, Records);

/// How a column is written and read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Records {
    /// Keys are written in ascending order.
    Appended,
    /// Like `Appended`, but the values are already compressed.
    Packed,
    /// Keys are written in any order, and read in ranges.
    Ranged,
    /// Keys are written in any order, and looked up one by one.
    Keyed,
    /// Like `Keyed`, but the records are incompressible.
    Hashes,
}

/// Size in bytes of one partition of a table file's index or filter.
const METADATA_BLOCK: usize = 4 << 10;

/// Values of at least this many bytes go into blob files. In a table file, a large value would share its
/// compressed block with the keys before it. Every read of those keys, and many seeks, would then decompress
/// the value. Any member could cause that, by writing megabytes next to other members' keys.
const MIN_BLOB: u64 = 32 << 10;

/// The fastest of Zstandard's regular compression levels.
const ZSTD_LEVEL: i32 = 1;

impl StoreOptions {
    pub(crate) fn database(&self) -> Options {
        let mut options = durable_options();
        // Limit the write-ahead logs' total size. Otherwise a small column that is rarely flushed would keep
        // RocksDB from deleting any of them.
        options.set_max_total_wal_size((self.write_buffer_bytes as u64).max(3 << 20) * 2);
        options.set_max_background_jobs(i32::from(self.background_jobs.max(1)) + 1);
        options
    }

    pub(crate) fn columns(&self) -> Vec<(&'static str, Options)> {
        let cache = Cache::new_lru_cache(self.block_cache_bytes);
        let buffers = self.write_buffer_bytes.max(2 << 20);
        COLUMNS
            .iter()
            .map(|(name, shape)| (*name, shape.options(&cache, buffers)))
            .collect()
    }
}

impl Shape {
    fn options(self, cache: &Cache, buffers: usize) -> Options {
        let Self(percent, block_kib, records) = self;
        let is_appended = matches!(records, Records::Appended | Records::Packed);
        let mut table = BlockBasedOptions::default();
        table.set_block_cache(cache);
        table.set_block_size(block_kib << 10);
        table.set_cache_index_and_filter_blocks(true);
        table.set_pin_l0_filter_and_index_blocks_in_cache(true);
        // Partition indexes and filters. A compacted file's whole index has megabytes, and successive lookups
        // would keep reloading and evicting it.
        table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
        table.set_partition_filters(true);
        table.set_metadata_block_size(METADATA_BLOCK);
        table.set_pin_top_level_index_and_filter(true);
        let mut options = Options::default();
        if matches!(records, Records::Keyed | Records::Hashes) {
            table.set_bloom_filter(10.0, false);
            // With filters, a lookup hardly pays for more files, and they are merged half as often.
            options.set_level_zero_file_num_compaction_trigger(8);
        }
        options.set_block_based_table_factory(&table);
        options.set_enable_blob_files(true);
        options.set_min_blob_size(MIN_BLOB);
        options.set_blob_compression_type(DBCompressionType::Lz4);
        options.set_enable_blob_gc(!is_appended);
        match records {
            Records::Packed | Records::Hashes => options.set_compression_type(DBCompressionType::None),
            Records::Ranged | Records::Keyed => options.set_compression_type(DBCompressionType::Lz4),
            // Files with ascending keys are only moved between levels, never rewritten, so they are
            // compressed just once.
            Records::Appended => {
                options.set_compression_type(DBCompressionType::Zstd);
                options.set_compression_options(-14, ZSTD_LEVEL, 0, 0);
            }
        }
        if !is_appended {
            // With random keys every file overlaps all others, so leveled compaction would keep rewriting the
            // whole, growing column.
            options.set_compaction_style(DBCompactionStyle::Universal);
        }
        options.set_write_buffer_size((buffers / 100 * percent).max(64 << 10));
        options.set_max_write_buffer_number(2);
        options
    }
}
