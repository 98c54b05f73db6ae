//! The cache of verified data, which all questions share.

use e2l_reader::VerifiedCache;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Maximum size of the cache of verified data, in bytes.
const MAX_CACHE_BYTES: usize = 256 << 20;

/// An in-memory cache of verified data, which lasts as long as the page is open. A full cache is cleared
/// entirely.
#[derive(Default)]
pub struct MemoryCache(Mutex<BTreeMap<String, Vec<u8>>>);

impl VerifiedCache for MemoryCache {
    fn get(&self, name: &str) -> Option<Vec<u8>> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.get(name).cloned()
    }

    fn put(&self, name: &str, content: &[u8]) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.remove(name);
        if content.len() > MAX_CACHE_BYTES {
            return;
        }
        if kept.values().map(Vec::len).sum::<usize>() + content.len() > MAX_CACHE_BYTES {
            kept.clear();
        }
        kept.insert(name.to_owned(), content.to_vec());
    }
}
