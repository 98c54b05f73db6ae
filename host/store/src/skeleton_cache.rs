//! The skeletons that were read last. Every log entry needs its block's skeleton, and a service's histories touch thousands of blocks.

use crate::records::Skeleton;
use lru::LruCache;
use parking_lot::Mutex;
use std::sync::Arc;

/// About the memory of one envelope's header, or the proposal's, bytes.
const HEADER_BYTES: usize = 512;

/// Blocks never change, so all views share one cache.
pub(crate) struct SkeletonCache {
    capacity_bytes: usize,
    /// The skeletons by height, and their bytes in all.
    kept: Mutex<(LruCache<u64, Arc<Skeleton>>, usize)>,
}

impl SkeletonCache {
    pub(crate) fn new(capacity_bytes: usize) -> Self {
        Self {
            capacity_bytes,
            kept: Mutex::new((LruCache::unbounded(), 0)),
        }
    }

    pub(crate) fn get(&self, height: u64) -> Option<Arc<Skeleton>> {
        self.kept.lock().0.get(&height).cloned()
    }

    /// The newest skeleton stays, whatever its size.
    pub(crate) fn put(&self, height: u64, skeleton: Arc<Skeleton>) {
        let (skeletons, bytes) = &mut *self.kept.lock();
        *bytes += bytes_of(&skeleton);
        *bytes -= skeletons.put(height, skeleton).map_or(0, |old| bytes_of(&old));
        while *bytes > self.capacity_bytes && skeletons.len() > 1 {
            *bytes -= skeletons.pop_lru().map_or(0, |(_, old)| bytes_of(&old));
        }
    }

    pub(crate) fn forget(&self, height: u64) {
        let (skeletons, bytes) = &mut *self.kept.lock();
        *bytes -= skeletons.pop(&height).map_or(0, |old| bytes_of(&old));
    }
}

fn bytes_of(skeleton: &Skeleton) -> usize {
    (skeleton.envelopes.len() + 1) * HEADER_BYTES + skeleton.certificates.iter().map(Vec::len).sum::<usize>()
}
