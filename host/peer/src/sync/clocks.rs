//! This peer's estimates of the other voters' clocks.
//!
//! A peer whose clock is ahead accepts Raft terms and block times that the other peers refuse. If a liar sent
//! it such a value, ordering would stop until the other clocks have caught up. So peers exchange their time,
//! and raise an alarm when their clocks differ.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// How long a clock reading stays valid. Readings expire so that a false one has no effect once the lying
/// peer has gone.
const FRESH: Duration = Duration::from_secs(10);

/// A reading of another peer's clock: it showed `nano` at some moment between `asked` and `answered`.
#[derive(Debug, Clone, Copy)]
struct Reading {
    nano: i64,
    asked: Instant,
    answered: Instant,
}

/// The bounds of another peer's current time, in nanoseconds since the Unix epoch. A slow link widens the
/// range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockRange {
    /// The earliest time.
    pub earliest_nano: i64,
    /// The latest time.
    pub latest_nano: i64,
}

/// The last reading of each other actor's clock.
pub struct Clocks {
    started: Instant,
    readings: Mutex<BTreeMap<String, Reading>>,
    accepted_nano: AtomicI64,
}

impl Clocks {
    /// Starts without any reading.
    pub fn new(now: Instant) -> Self {
        Self {
            started: now,
            readings: Mutex::default(),
            accepted_nano: AtomicI64::new(i64::MIN),
        }
    }

    /// Accepts block times up to this time, whatever the clocks show: `e2l-peer --accept-time`.
    pub fn accept_until(&self, nano: i64) {
        self.accepted_nano.store(nano, Ordering::Release);
    }

    /// Returns the time that the operator has accepted, in nanoseconds since the Unix epoch; `i64::MIN` if
    /// none.
    pub fn accepted_nano(&self) -> i64 {
        self.accepted_nano.load(Ordering::Acquire)
    }

    /// Records the time in a reply from `actor`'s peer. 0 means that the field is absent.
    pub fn on_answer(&self, actor: &str, nano: i64, asked: Instant, answered: Instant) {
        if nano != 0 {
            let reading = Reading {
                nano,
                asked,
                answered,
            };
            self.readings.lock().insert(actor.to_owned(), reading);
        }
    }

    /// Returns the estimate of `actor`'s clock, or `None` if its peer has not answered recently.
    pub fn of(&self, actor: &str, now: Instant) -> Option<ClockRange> {
        let reading = *self.readings.lock().get(actor)?;
        let advanced = |since: Instant| {
            let passed = i64::try_from(now.saturating_duration_since(since).as_nanos());
            reading.nano.saturating_add(passed.unwrap_or(i64::MAX))
        };
        (now.saturating_duration_since(reading.answered) < FRESH).then(|| ClockRange {
            earliest_nano: advanced(reading.answered),
            latest_nano: advanced(reading.asked),
        })
    }

    /// Returns whether this peer started so recently that the others may not have answered yet.
    pub fn has_just_started(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.started) < FRESH
    }

    /// Returns the slowest clock of `actors`, or `i64::MAX` if none is known. Shortly after this peer's
    /// start, an unknown clock counts as 0, because the other peer has had no time to answer.
    pub fn slowest_nano<'a>(&self, actors: impl Iterator<Item = &'a str>, now: Instant) -> i64 {
        let unknown = if self.has_just_started(now) { 0 } else { i64::MAX };
        let clocks = actors.map(|actor| self.of(actor, now).map_or(unknown, |clock| clock.latest_nano));
        clocks.min().unwrap_or(i64::MAX)
    }

    /// Returns the `actors` whose clocks are certainly before `nano`.
    pub fn before<'a>(&self, actors: impl Iterator<Item = &'a str>, nano: i64, now: Instant) -> Vec<&'a str> {
        let is_before = |actor: &&str| self.of(actor, now).is_some_and(|clock| clock.latest_nano < nano);
        actors.filter(is_before).collect()
    }

    /// Returns the `actors` whose clocks are certainly after `nano`.
    pub fn after<'a>(&self, actors: impl Iterator<Item = &'a str>, nano: i64, now: Instant) -> Vec<&'a str> {
        let is_after = |actor: &&str| {
            self.of(actor, now)
                .is_some_and(|clock| clock.earliest_nano > nano)
        };
        actors.filter(is_after).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000_000;

    fn at(start: Instant, seconds: u64) -> Instant {
        start + Duration::from_secs(seconds)
    }

    #[test]
    fn a_slow_answer_makes_no_clock_look_wrong() {
        let start = Instant::now();
        let clocks = Clocks::new(start);
        clocks.on_answer("user", 100 * SECOND, start, at(start, 8));
        let (user, now) = (|| ["user"].into_iter(), at(start, 9));
        assert!(clocks.before(user(), 109 * SECOND, now).is_empty());
        assert_eq!(clocks.before(user(), 110 * SECOND, now), ["user"]);
        assert!(clocks.after(user(), 101 * SECOND, now).is_empty());
        assert_eq!(clocks.after(user(), 100 * SECOND, now), ["user"]);
    }

    #[test]
    fn a_clock_counts_while_its_peer_answers() {
        let start = Instant::now();
        let clocks = Clocks::new(start);
        let slowest = |seconds| clocks.slowest_nano(["liar", "user"].into_iter(), at(start, seconds));
        clocks.on_answer("liar", i64::MAX, start, start);
        assert_eq!(slowest(1), 0, "the user's peer has had no time to answer");
        clocks.on_answer("liar", i64::MIN, at(start, 2), at(start, 2));
        clocks.on_answer("user", 100 * SECOND, at(start, 5), at(start, 5));
        assert_eq!(slowest(11), i64::MIN + 9 * SECOND);
        assert_eq!(slowest(12), 107 * SECOND);
        assert_eq!(slowest(15), i64::MAX);
    }
}
