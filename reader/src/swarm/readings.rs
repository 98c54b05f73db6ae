//! Remembers what was read of logs, and decides when one is read again. A malicious collector chooses the logs, their lengths, and the order
//! in which they are needed. Pure: times are arguments.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// How long a reading counts as fresh.
const FRESH: Duration = Duration::from_secs(2);
/// Reading again is paid for with a pause so many times as long: it takes a tenth of the time at most.
const PAUSE: u32 = 10;
/// How much of these pauses may be owed.
const CREDIT: Duration = Duration::from_secs(20);
/// After so many new readings, those of short logs are forgotten.
const ROOM: usize = 4096;
/// Most events of a short log.
const SHORT: usize = 1000;

struct Reading<V> {
    value: V,
    ended: Duration,
    is_short: bool,
}

/// See the module.
#[derive(Default)]
pub(super) struct Readings<K, V> {
    known: BTreeMap<K, Reading<V>>,
    /// Readings since short ones were last forgotten.
    added: usize,
    /// When the pauses for all repeated readings end.
    paid_at: Duration,
    /// The value of a log that was never read.
    unread: V,
}

impl<K: Ord, V> Readings<K, V> {
    /// Whether a log must be read now: for the first time, or again if a fresh reading is wanted and there is time for it.
    pub fn is_due(&self, key: &K, wants_fresh: bool, now: Duration) -> bool {
        let may_repeat = wants_fresh && self.paid_at <= now + CREDIT;
        self.known
            .get(key)
            .is_none_or(|known| may_repeat && now > known.ended + FRESH)
    }

    /// Keeps what was read, during this time, of a log with so many events.
    pub fn keep(&mut self, key: K, value: V, events: usize, time: Range<Duration>) {
        if self.added >= ROOM {
            self.known.retain(|_, known| !known.is_short);
            self.added = 0;
        }
        let reading = Reading {
            value,
            ended: time.end,
            is_short: events <= SHORT,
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
        self.known.get(key).map_or(&self.unread, |known| &known.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SLOW: Duration = Duration::from_secs(3);

    #[test]
    fn slow_logs_that_are_needed_in_turn_share_one_budget() {
        let (mut readings, mut now, mut count) = (Readings::<u32, ()>::default(), Duration::ZERO, 0);
        for log in (0..12).cycle().take(1000) {
            if readings.is_due(&log, true, now) {
                readings.keep(log, (), SHORT + 1, now..now + SLOW);
                (now, count) = (now + SLOW, count + 1);
            }
        }
        assert_eq!(count, 13);
        assert!(readings.is_due(&5, true, now + SLOW * PAUSE));
    }

    #[test]
    fn short_logs_do_not_push_out_a_long_one() {
        let (mut readings, now) = (Readings::<usize, ()>::default(), Duration::ZERO);
        readings.keep(0, (), SHORT + 1, now..now);
        (1..3 * ROOM).for_each(|log| readings.keep(log, (), 1, now..now));
        assert!(!readings.is_due(&0, false, now) && readings.is_due(&1, false, now));
    }
}
