//! An ordered index of the keys that exist, for range scans.
//!
//! A database iterator also spends time on deleted keys. Their number differs between peers, so that time
//! cannot be charged as fuel. With this index a scan takes time only for the keys that it returns. The index
//! covers only ranges that were scanned, so a contract that never scans costs no memory here.

use e2l_ledger::StateKey;
use std::collections::BTreeSet;
use std::ops::Range;

/// All existing keys of some ranges of the state.
#[derive(Default)]
pub(crate) struct ScanIndex {
    ranges: Vec<Range<StateKey>>,
    keys: BTreeSet<StateKey>,
}

impl ScanIndex {
    /// Whether the index has all keys of this range.
    pub(crate) fn covers(&self, range: &Range<StateKey>) -> bool {
        let mut known = self.ranges.iter();
        known.any(|known| known.start <= range.start && range.end <= known.end)
    }

    /// Adds a range with all its keys.
    pub(crate) fn cover(&mut self, range: Range<StateKey>, keys: Vec<StateKey>) {
        self.ranges.push(range);
        self.keys.extend(keys);
    }

    /// Whether changes of this key matter to the index.
    pub(crate) fn tracks(&self, key: &StateKey) -> bool {
        self.ranges.iter().any(|range| range.contains(key))
    }

    /// Notes that a key was written or removed.
    pub(crate) fn update(&mut self, key: &StateKey, exists: bool) {
        if !exists {
            self.keys.remove(key);
        } else if self.tracks(key) {
            self.keys.insert(key.clone());
        }
    }

    /// The keys of a covered range, in ascending order.
    pub(crate) fn keys<'a>(&'a self, range: &'a Range<StateKey>) -> impl Iterator<Item = &'a StateKey> {
        let from_start = self.keys.range(&range.start..);
        from_start.take_while(|key| **key < range.end)
    }
}
