//! The state needed to answer a question, and conversions between JavaScript times and nanoseconds.

use crate::page_source::PageSource;
use e2l_reader::{VerifiedCache, Verifier};
use e2l_usage::{EVENTS_CONTRACT, Gatherer};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum size of the cache of verified data, in bytes.
const MAX_CACHE_BYTES: usize = 256 << 20;

/// Everything that is needed to answer one question.
pub struct Session {
    /// Verifies the answers that the page fetches.
    pub verifier: Verifier<PageSource>,
    /// The cache of verified data, shared by all questions.
    pub shelf: Arc<MemoryCache>,
    /// Use only the events that this actor or collector has recorded. `None` uses all events.
    pub recorded_by: Option<String>,
    /// The actor who runs this console.
    pub viewer: String,
}

impl Session {
    /// Returns a [`Gatherer`] that uses this verifier and cache.
    pub fn gatherer(&self) -> Gatherer<'_, PageSource> {
        Gatherer::new(&self.verifier, EVENTS_CONTRACT, Some(&*self.shelf), &|_, _, _| {})
    }
}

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

/// Converts a JavaScript time to nanoseconds. It drops fractions of a millisecond, and saturates on overflow.
pub fn nanoseconds(moment: f64) -> i64 {
    (moment as i64).saturating_mul(1_000_000)
}

/// Converts nanoseconds to JavaScript's milliseconds.
pub fn milliseconds(nano: i64) -> f64 {
    nano as f64 / 1e6
}
