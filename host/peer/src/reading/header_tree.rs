//! Roots over runs of header digests, for proofs of ancestry: without them each proof would read every header.

use e2l_ledger::proof::perfect_root;
use e2l_ledger::{Digest, StateKey};
use e2l_store::{HEADER_RUN_LEVEL, StoreError, View};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// Headers under one kept root: 32 bytes of memory for so many blocks.
const RUN: u64 = 1 << HEADER_RUN_LEVEL;

/// Roots of complete runs from genesis on. Headers below a final height never change.
#[derive(Debug, Default)]
pub struct HeaderTree {
    runs: Mutex<Vec<Digest>>,
    /// Whether a proof has failed. The stored roots may be damaged then, and are computed from the headers instead.
    has_failed: AtomicBool,
}

impl HeaderTree {
    /// Root over the headers of a perfect subtree of heights: its length is a power of two and divides its start.
    ///
    /// # Errors
    /// A header cannot be read.
    pub fn root(&self, view: &View, heights: Range<u64>) -> Result<Digest, StoreError> {
        if heights.end - heights.start < RUN {
            return Ok(perfect_root(&digests(view, heights)?));
        }
        let (first, end) = (heights.start / RUN, heights.end / RUN);
        let mut runs = self.runs.lock();
        while (runs.len() as u64) < end {
            let index = runs.len() as u64;
            let stored = view.log_node(&StateKey::headers(), HEADER_RUN_LEVEL, index)?;
            runs.push(
                match stored.filter(|_| !self.has_failed.load(Ordering::Relaxed)) {
                    Some(root) => root,
                    None => perfect_root(&digests(view, index * RUN..(index + 1) * RUN)?),
                },
            );
        }
        // Below the number of runs, which are in memory.
        Ok(perfect_root(&runs[first as usize..end as usize]))
    }

    /// Forgets what was read: the headers were not what they are now.
    pub fn forget(&self) {
        self.has_failed.store(true, Ordering::Relaxed);
        self.runs.lock().clear();
    }
}

/// Digests of the headers of these heights.
///
/// # Errors
/// One cannot be read.
pub fn digests(view: &View, heights: Range<u64>) -> Result<Vec<Digest>, StoreError> {
    heights
        .map(|height| {
            Ok(view
                .header(height)?
                .ok_or_else(|| StoreError::missing_block(height))?
                .digest())
        })
        .collect()
}
