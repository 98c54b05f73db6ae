//! Roots of the subtrees of logs that recent proofs have needed.
//!
//! The store keeps roots only at every fifth level, so the proof of one entry reads up to 31 others. Every reading of usage asks for the same
//! entries of the collectors' logs.

use e2l_ledger::{Digest, Domain, StateKey};
use lru::LruCache;
use parking_lot::Mutex;
use std::num::NonZeroUsize;
use std::ops::Range;

/// Most roots that are kept: about 4 MB.
const CAPACITY: NonZeroUsize = NonZeroUsize::MIN.saturating_add(32_767);

/// A log's key, hashed so that long names take no more memory, and positions in the log.
type Subtree = (Digest, Range<u64>);

/// Logs only grow, so a root never changes.
pub struct LogRoots(Mutex<LruCache<Subtree, Digest>>);

impl Default for LogRoots {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(CAPACITY)))
    }
}

impl LogRoots {
    /// The root over these positions, if it is kept.
    pub fn get(&self, log: &StateKey, positions: Range<u64>) -> Option<Digest> {
        let subtree = subtree(log, positions);
        self.0.lock().get(&subtree).copied()
    }

    /// Keeps the roots of a proof that was verified. A root of damaged entries would outlive their repair.
    pub fn keep(&self, log: &StateKey, roots: impl Iterator<Item = (Range<u64>, Digest)>) {
        for (positions, root) in roots {
            let subtree = subtree(log, positions);
            self.0.lock().put(subtree, root);
        }
    }
}

fn subtree(log: &StateKey, positions: Range<u64>) -> Subtree {
    (Domain::Value.hash(log.as_bytes()), positions)
}
