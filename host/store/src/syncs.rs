//! Counts this process's disk syncs.

use std::sync::atomic::{AtomicU64, Ordering};

static SYNCS: AtomicU64 = AtomicU64::new(0);

/// Returns how often this process has synced a write-ahead log or the signer file. RocksDB's own syncs of
/// tables and manifests are not counted.
pub fn syncs() -> u64 {
    SYNCS.load(Ordering::Relaxed)
}

pub(crate) fn note_sync() {
    SYNCS.fetch_add(1, Ordering::Relaxed);
}
