//! Simulates a power cut of a RocksDB database, which loses some of the writes that were not synced.
//!
//! The store records the sequence number of its last synced write in a file. The writes after it are at the
//! end of the newest write-ahead log, whose format is at
//! <https://github.com/facebook/rocksdb/wiki/Write-Ahead-Log-File-Format>.

use anyhow::{Context, Result};
use fastrand::Rng;
use std::fs::{self, File};
use std::path::Path;

const BLOCK_BYTES: usize = 32 << 10;
/// Size of a record's header: checksum, length and type.
const HEADER_BYTES: usize = 7;
/// Types of the records that begin a write batch.
const FULL: u8 = 1;
const FIRST: u8 = 2;

/// Truncates the write-ahead log of the closed database in `dir` at a random point after its last synced
/// write. Returns whether a write is lost.
pub fn lose_unsynced_writes(dir: &Path, random: &mut Rng) -> Result<bool> {
    let Ok(watermark) = fs::read(dir.join("synced-1")) else {
        return Ok(false);
    };
    let synced = watermark.last_chunk().copied().map_or(0, u64::from_be_bytes);
    let files = fs::read_dir(dir)?.flatten().map(|entry| entry.path());
    let log = files
        .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
        .max();
    let log = log.context("the database has no write-ahead log")?;
    let bytes = fs::read(&log)?;
    let Some(first) = first_batch_after(&bytes, synced) else {
        return Ok(false);
    };
    let length = if random.bool() {
        first
    } else {
        random.usize(first..bytes.len())
    };
    File::options().write(true).open(log)?.set_len(length as u64)?;
    Ok(true)
}

/// Returns the offset of the first write batch whose sequence number is above `synced`.
fn first_batch_after(log: &[u8], synced: u64) -> Option<usize> {
    let mut offset = 0;
    loop {
        if BLOCK_BYTES - offset % BLOCK_BYTES < HEADER_BYTES {
            offset = offset.next_multiple_of(BLOCK_BYTES);
        }
        let ([_, _, _, _, low, high, kind], rest) = log.get(offset..)?.split_first_chunk::<HEADER_BYTES>()?;
        let record = rest.get(..usize::from(u16::from_le_bytes([*low, *high])))?;
        let sequence = record.first_chunk().copied().map(u64::from_le_bytes);
        if matches!(*kind, FULL | FIRST) && sequence > Some(synced) {
            return Some(offset);
        }
        offset += HEADER_BYTES + record.len();
    }
}
