//! Caches Merkle roots over fixed-size ranges ("runs") of header digests. Without the cache, proving that one
//! block is an ancestor of another would read every header.

use e2l_ledger::proof::perfect_root;
use e2l_ledger::{Digest, StateKey};
use e2l_store::{HEADER_RUN_LEVEL, StoreError, View};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// How many headers one cached root covers.
const RUN: u64 = 1 << HEADER_RUN_LEVEL;

/// The cached roots of complete runs of headers, from the genesis on. Headers below a final height never
/// change.
#[derive(Debug, Default)]
pub struct HeaderTree {
    runs: Mutex<Vec<Digest>>,
    /// Whether a proof has failed. If so, the roots in the store may be damaged, so roots are computed from
    /// the headers instead.
    has_failed: AtomicBool,
}

impl HeaderTree {
    /// Returns the Merkle root over the headers at `heights`. The range's length must be a power of two that
    /// divides its start.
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
        // The casts are safe: both bounds are at most the length of `runs`.
        Ok(perfect_root(&runs[first as usize..end as usize]))
    }

    /// Clears the cache after a failed proof, which may have been caused by a damaged header or root.
    pub fn forget(&self) {
        self.has_failed.store(true, Ordering::Relaxed);
        self.runs.lock().clear();
    }
}

/// Returns the digests of the headers at `heights`.
///
/// # Errors
/// A header cannot be read.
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
