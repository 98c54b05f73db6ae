//! The parts of the newest state that were used last. The next block most likely uses the same.

use e2l_ledger::StateKey;
use lru::LruCache;
use std::num::NonZeroUsize;

/// Most entries of a state cache. Each takes some hundred bytes.
const CAPACITY: NonZeroUsize = NonZeroUsize::MIN.saturating_add(8191);

/// An empty cache. It allocates on demand, unlike `LruCache::new`.
pub(crate) fn state_cache<T>() -> LruCache<StateKey, T> {
    let mut cache = LruCache::unbounded();
    cache.resize(CAPACITY);
    cache
}
