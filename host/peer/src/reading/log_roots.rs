//! Caches the Merkle subtree roots of contract logs that recent proofs have needed.
//!
//! The store keeps roots only at every fifth level of the tree, so proving one entry reads up to 31 other
//! entries. Caching pays off because every usage query asks for the same entries of the collectors' logs.

use e2l_ledger::{Digest, Domain, StateKey};
use lru::LruCache;
use parking_lot::Mutex;
use std::num::NonZeroUsize;
use std::ops::Range;

/// Most roots that are kept: about 4 MB.
const CAPACITY: NonZeroUsize = NonZeroUsize::MIN.saturating_add(32_767);

/// A cache key: the log's state key, hashed so that long names take no more memory, and a range of positions.
type Subtree = (Digest, Range<u64>);

/// An LRU cache of subtree roots. Logs only grow, so a root never changes.
pub struct LogRoots(Mutex<LruCache<Subtree, Digest>>);

impl Default for LogRoots {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(CAPACITY)))
    }
}

impl LogRoots {
    /// Returns the cached root over `positions`, if any.
    pub fn get(&self, log: &StateKey, positions: Range<u64>) -> Option<Digest> {
        let subtree = subtree(log, positions);
        self.0.lock().get(&subtree).copied()
    }

    /// Caches the roots of a proof. Verify the proof first: a root computed from damaged entries would stay
    /// in the cache after their repair.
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
