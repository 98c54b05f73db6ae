//! Caches what was read from logs, and limits how often a log is read again.
//!
//! The limit is needed because a malicious collector can choose the logs, their lengths, and the order in
//! which they are needed. The cache has no clock: times are arguments.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// How long a cached value counts as fresh.
const FRESH: Duration = Duration::from_secs(2);
/// Reading a log again adds this multiple of the read's duration to a shared waiting time. So repeated reads
/// take at most a tenth of the time.
const PAUSE: u32 = 10;
/// A log may be read again only while the remaining waiting time (see [`PAUSE`]) is at most this long.
const CREDIT: Duration = Duration::from_secs(20);
/// Each time this many logs were added to the cache, the empty logs are evicted. Other logs stay, because
/// they may be costly to read again.
const EVICT_AFTER: usize = 4096;

struct Reading<V> {
    value: V,
    ended: Duration,
    /// The value's memory, in bytes; 0 for an empty log.
    size: u64,
}

/// A cache of the value last read from each log, with a rate limit on repeated reads.
#[derive(Default)]
pub(super) struct ReadCache<K, V> {
    known: BTreeMap<K, Reading<V>>,
    /// The number of logs added since empty logs were last evicted.
    added: usize,
    /// When the waiting time for all repeated reads ends.
    paid_at: Duration,
    /// The value of a log that was never read.
    default: V,
}

impl<K: Ord, V> ReadCache<K, V> {
    /// Returns whether a log must be read now. A log that is not cached must always be read. A cached log is
    /// read again only if `wants_fresh` is set, its value is stale, and the rate limit allows it.
    pub fn is_due(&self, key: &K, wants_fresh: bool, now: Duration) -> bool {
        let may_repeat = wants_fresh && self.paid_at <= now + CREDIT;
        self.known
            .get(key)
            .is_none_or(|known| may_repeat && now > known.ended + FRESH)
    }

    /// Returns those of `keys` that are not cached. It may evict the readings of empty logs first.
    pub fn unread(&mut self, keys: BTreeSet<K>) -> Vec<K> {
        if self.added >= EVICT_AFTER {
            self.known.retain(|_, known| known.size > 0);
            self.added = 0;
        }
        keys.into_iter()
            .filter(|key| !self.known.contains_key(key))
            .collect()
    }

    /// Caches the value of a log that was read during `time`. `size` is its memory in bytes, and 0 for an
    /// empty log.
    pub fn keep(&mut self, key: K, value: V, size: u64, time: Range<Duration>) {
        let reading = Reading {
            value,
            ended: time.end,
            size,
        };
        match self.known.insert(key, reading) {
            Some(_) => {
                self.paid_at = self.paid_at.max(time.end) + time.end.saturating_sub(time.start) * PAUSE
            }
            None => self.added += 1,
        }
    }

    /// Returns the last reading of a log, or the default value if the log was never read.
    pub fn get(&self, key: &K) -> &V {
        self.known(key).unwrap_or(&self.default)
    }

    /// Forgets all readings if there are more than `most`.
    pub fn forget_all_above(&mut self, most: usize) {
        if self.known.len() > most {
            self.known.clear();
        }
    }

    /// Returns the `size` of a log's last reading; 0 if it was never read.
    pub fn size(&self, key: &K) -> u64 {
        self.known.get(key).map_or(0, |known| known.size)
    }

    /// Returns the last reading of a log, if there is one.
    pub fn known(&self, key: &K) -> Option<&V> {
        self.known.get(key).map(|known| &known.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SLOW: Duration = Duration::from_secs(3);

    #[test]
    fn slow_logs_that_are_needed_in_turn_share_one_budget() {
        let (mut readings, mut now, mut count) = (ReadCache::<u32, ()>::default(), Duration::ZERO, 0);
        for log in (0..12).cycle().take(1000) {
            if readings.is_due(&log, true, now) {
                readings.keep(log, (), 1, now..now + SLOW);
                (now, count) = (now + SLOW, count + 1);
            }
        }
        assert_eq!(count, 13);
        assert!(readings.is_due(&5, true, now + SLOW * PAUSE));
    }

    #[test]
    fn empty_logs_push_out_no_other() {
        let (mut readings, now) = (ReadCache::<usize, ()>::default(), Duration::ZERO);
        readings.keep(0, (), 1, now..now);
        (1..3 * EVICT_AFTER).for_each(|log| readings.keep(log, (), 0, now..now));
        assert_eq!(readings.unread([0, 1].into()), [1]);
    }
}
