//! Process-wide counters of open databases and of disk syncs.
//!
//! If the process exits with a database still open, it aborts: RocksDB's threads keep using static data that
//! is destroyed on exit.

use parking_lot::{Condvar, Mutex};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

static OPEN: Mutex<usize> = Mutex::new(0);
static CLOSED: Condvar = Condvar::new();

/// Counts one open database while it lives.
pub(crate) struct OpenDatabase(());

impl OpenDatabase {
    pub(crate) fn new() -> Self {
        *OPEN.lock() += 1;
        Self(())
    }
}

impl Drop for OpenDatabase {
    fn drop(&mut self) {
        *OPEN.lock() -= 1;
        CLOSED.notify_all();
    }
}

/// Waits up to `max_wait` until this process has closed all its databases, and returns whether it has. Call
/// it before exiting, after telling everything that holds a store to stop.
pub fn wait_until_closed(max_wait: Duration) -> bool {
    let deadline = Instant::now() + max_wait;
    let mut open = OPEN.lock();
    while *open > 0 {
        if CLOSED.wait_until(&mut open, deadline).timed_out() {
            return false;
        }
    }
    true
}

static SYNCS: AtomicU64 = AtomicU64::new(0);

/// Returns how often this process has synced a write-ahead log or the signer file. RocksDB's own syncs of
/// tables and manifests are not counted.
pub fn syncs() -> u64 {
    SYNCS.load(Ordering::Relaxed)
}

pub(crate) fn note_sync() {
    SYNCS.fetch_add(1, Ordering::Relaxed);
}
