//! Reads the host's clock, detects when it jumps (a *step*), and measures the offsets of other clocks.

use e2l_transport::Backoff;
use nix::time::ClockId;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Largest clock offset or step that is not recorded on the ledger, in nanoseconds.
const TOLERANCE: i64 = 500_000_000;

/// Returns the time in nanoseconds since the Unix epoch. It is at least 1, even if the clock shows an earlier
/// time.
pub fn now_nano() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_nanos()).unwrap_or(i64::MAX).max(1)
}

/// Returns how long the host has been suspended since it booted. [`Instant`] leaves that time out.
pub fn suspended() -> Duration {
    let read = |clock: ClockId| clock.now().map(Duration::from).unwrap_or_default();
    read(ClockId::CLOCK_BOOTTIME).saturating_sub(read(ClockId::CLOCK_MONOTONIC))
}

/// Bounds on how far another clock is ahead of the collector's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ahead {
    /// Lower bound, in nanoseconds.
    pub least_nano: i64,
    /// Upper bound, in nanoseconds.
    pub most_nano: i64,
}

impl Ahead {
    /// Measures the offset of a clock that showed `shown_nano` between two readings of the collector's clock.
    pub fn shown_between(shown_nano: i64, before_nano: i64, after_nano: i64) -> Self {
        Self {
            least_nano: shown_nano.saturating_sub(after_nano),
            most_nano: shown_nano.saturating_sub(before_nano.min(after_nano)),
        }
    }

    /// Returns the lower bound if every offset within the bounds is more than half a second, in either
    /// direction. Otherwise returns 0.
    pub fn surely_nano(self) -> i64 {
        let same = self.least_nano <= TOLERANCE && self.most_nano >= -TOLERANCE;
        if same { 0 } else { self.least_nano }
    }

    /// Returns whether the two offsets surely differ by more than half a second.
    pub fn differs_from(self, other: Self) -> bool {
        self.least_nano > other.most_nano.saturating_add(TOLERANCE)
            || self.most_nano < other.least_nano.saturating_sub(TOLERANCE)
    }

    /// Returns whether the bounds are at most half a second apart.
    pub fn is_precise(self) -> bool {
        self.most_nano.saturating_sub(self.least_nano) <= TOLERANCE
    }

    /// Returns the offset against a clock that is `nano` behind the collector's. If the other clock may be the
    /// collector's own, it is taken to be.
    pub fn against(self, nano: i64) -> Self {
        let is_own = self.least_nano <= 0 && 0 <= self.most_nano && self.is_precise();
        let [least_nano, most_nano] = [self.least_nano, self.most_nano]
            .map(|bound| if is_own { nano } else { bound.saturating_add(nano) });
        Self {
            least_nano,
            most_nano,
        }
    }

    /// Returns the midpoint of the two bounds, in nanoseconds.
    pub fn middle_nano(self) -> i64 {
        self.least_nano + (self.most_nano - self.least_nano) / 2
    }
}

/// The offset of another clock that was last recorded on the ledger. It is 0 at first.
#[derive(Debug, Clone, Default)]
pub struct ReportedOffset {
    ahead_nano: i64,
}

impl ReportedOffset {
    /// Returns whether a measurement surely differs from the recorded offset by more than half a second. If
    /// so, the measurement becomes the recorded offset.
    pub fn needs_report(&mut self, ahead: Ahead) -> bool {
        let news = ahead.least_nano > self.ahead_nano.saturating_add(TOLERANCE)
            || ahead.most_nano < self.ahead_nano.saturating_sub(TOLERANCE);
        if news {
            self.ahead_nano = ahead.middle_nano();
        }
        news
    }
}

/// The recorded offset of the peers' clock, with a rate limit on reports. The offset is measured from block
/// times, so a leader could provoke endless reports by choosing those times. The pause between two reports
/// therefore doubles, up to an hour.
#[derive(Debug)]
pub struct ReportedPeerOffset {
    reported: ReportedOffset,
    pauses: Backoff,
    due: Instant,
}

impl ReportedPeerOffset {
    /// Starts with an offset of 0 and no pause.
    pub fn new(now: Instant) -> Self {
        Self {
            reported: ReportedOffset::default(),
            pauses: Backoff::new(Duration::from_secs(1), Duration::from_secs(3600)),
            due: now,
        }
    }

    /// Like [`ReportedOffset::needs_report`], but false during a pause.
    pub fn needs_report(&mut self, ahead: Ahead, now: Instant) -> bool {
        let needs_report = now >= self.due && self.reported.needs_report(ahead);
        if needs_report {
            self.due = now + self.pauses.fail();
        }
        needs_report
    }
}

/// Detects steps of the host's wall clock, by comparing it with the monotonic clock.
#[derive(Debug, Clone, Copy)]
pub struct StepDetector {
    wall_nano: i64,
    steady: Instant,
}

impl StepDetector {
    /// Starts from one reading of both clocks.
    pub fn new(wall_nano: i64, steady: Instant) -> Self {
        Self { wall_nano, steady }
    }

    /// If the wall clock has jumped by more than half a second since the previous call, returns the size of
    /// the jump and the wall time of the previous call, in nanoseconds.
    pub fn step(&mut self, wall_nano: i64, steady: Instant) -> Option<(i64, i64)> {
        let passed = steady.saturating_duration_since(self.steady).as_nanos();
        let expected = self
            .wall_nano
            .saturating_add(i64::try_from(passed).unwrap_or(i64::MAX));
        let before = self.wall_nano;
        *self = Self { wall_nano, steady };
        let by = wall_nano.saturating_sub(expected);
        (by.abs() > TOLERANCE).then_some((by, before))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000_000_000;
    const MILLI: i64 = 1_000_000;

    #[test]
    fn a_block_time_that_stands_still_for_a_day_causes_few_statements() {
        let start = Instant::now();
        let mut reported = ReportedPeerOffset::new(start);
        let news = (1..86_400_u32).filter(|second| {
            let own = i64::from(*second) * 1000 * MILLI;
            reported.needs_report(
                Ahead::shown_between(0, own, own),
                start + Duration::from_secs(u64::from(*second)),
            )
        });
        assert!((24..40).contains(&news.count()));
    }

    #[test]
    fn a_difference_is_said_once_and_again_when_it_has_changed() {
        let mut reported = ReportedOffset::default();
        let shown = |ahead: i64| Ahead::shown_between(10 * HOUR + ahead, 10 * HOUR, 10 * HOUR + 40 * MILLI);
        assert_eq!(shown(HOUR).middle_nano(), HOUR - 20 * MILLI);
        assert!(!reported.needs_report(shown(0)));
        assert!(!reported.needs_report(shown(500 * MILLI)), "that is not certain");
        assert!(reported.needs_report(shown(HOUR)));
        assert!(!reported.needs_report(shown(HOUR + 300 * MILLI)));
        assert!(reported.needs_report(shown(-HOUR)));
        assert!(reported.needs_report(shown(0)), "it is right again");
        let vague = Ahead::shown_between(10 * HOUR, 9 * HOUR, 10 * HOUR);
        assert!(
            !reported.needs_report(vague),
            "a batch that waited for an hour says nothing"
        );
    }

    #[test]
    fn clocks_that_may_be_the_same_count_as_the_same() {
        let shown = |ahead: i64| Ahead::shown_between(10 * HOUR + ahead, 10 * HOUR, 10 * HOUR + 40 * MILLI);
        assert_eq!(shown(0).surely_nano(), 0);
        assert_eq!(shown(-400 * MILLI).surely_nano(), 0);
        assert_eq!(shown(HOUR).surely_nano(), HOUR - 40 * MILLI);
        assert_eq!(shown(-HOUR).surely_nano(), -HOUR - 40 * MILLI);
    }

    #[test]
    fn a_step_is_told_from_the_passing_of_time_and_from_slewing() {
        let start = Instant::now();
        let mut watch = StepDetector::new(10 * HOUR, start);
        let after = |seconds: u64| start + Duration::from_secs(seconds);
        assert_eq!(watch.step(11 * HOUR, after(3600)), None);
        assert_eq!(watch.step(11 * HOUR + 10_100 * MILLI, after(3610)), None);
        let back = 10 * HOUR + 11_100 * MILLI;
        assert_eq!(
            watch.step(back, after(3611)),
            Some((-HOUR, 11 * HOUR + 10_100 * MILLI))
        );
        assert_eq!(watch.step(back + 1000 * MILLI, after(3612)), None, "said once");
        assert_eq!(
            watch.step(back + HOUR + 2000 * MILLI, after(3613)),
            Some((HOUR, back + 1000 * MILLI))
        );
    }
}
