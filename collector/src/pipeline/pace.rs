//! Decides when a batch is signed, and when the spool is synced. It uses the monotonic clock, because the
//! wall clock can be set.

use super::{Pipeline, Signing};
use std::time::Duration;
use tokio::time::Instant;

/// Longest time from spooling an event to syncing it, however long a batch takes to fill.
const SYNC_WITHIN: Duration = Duration::from_millis(150);

/// The timers that decide when a batch is signed.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// Longest wait for a batch to fill while another batch is in flight. A sync waits at most the longer of
    /// `linger` and `gather`.
    pub linger: Duration,
    /// Least time between two batches that are not full. Each batch costs a sync, a signature and a round
    /// trip, whatever its size. The first event after an idle time does not wait.
    pub gather: Duration,
    /// When the last batch was signed.
    pub cut: Option<Instant>,
    /// When the oldest unbatched event began to wait.
    pub waiting: Option<Instant>,
}

impl Pace {
    /// Starts with no batch signed and no event waiting.
    pub fn new(linger: Duration, gather: Duration) -> Self {
        Self {
            linger,
            gather,
            cut: None,
            waiting: None,
        }
    }

    /// Returns how much longer a partial batch may wait. `waiting` is when it began to wait, and `idle` means
    /// that no batch is in flight.
    fn left(&self, waiting: Instant, idle: bool, now: Instant) -> Duration {
        let lingers = if idle { waiting } else { waiting + self.linger };
        let gathers = self.cut.map_or(waiting, |cut| cut + self.gather);
        lingers.max(gathers).saturating_duration_since(now)
    }

    /// Returns the time until changes that were made at `unsynced` must be synced.
    fn sync_left(&self, unsynced: Instant, now: Instant) -> Duration {
        let within = self.linger.max(self.gather).min(SYNC_WITHIN);
        (unsynced + within).saturating_duration_since(now)
    }
}

impl Pipeline {
    /// Returns the number of signed batches that no peer has reported as final yet.
    pub(super) fn in_flight(&self) -> u64 {
        self.spool
            .in_flight()
            .min(self.spool.last_batch().saturating_sub(self.settled))
    }

    /// Returns whether to sign a batch now: it is full, or its events have waited long enough.
    pub(super) fn is_time_to_cut(&self) -> bool {
        if self.spool.unbatched() == 0 || !self.may_cut() {
            return false;
        }
        self.batch_left().is_none_or(|left| left.is_zero()) || self.spool.fills(&self.options.limits)
    }

    /// Returns the time until the next batch is due, or `None` if no event waits or signing is blocked.
    pub(super) fn batch_left(&self) -> Option<Duration> {
        if !self.may_cut() {
            return None;
        }
        let waiting = self.pace.waiting?;
        Some(self.pace.left(waiting, self.in_flight() == 0, Instant::now()))
    }

    /// Returns whether another batch may be signed now.
    fn may_cut(&self) -> bool {
        self.signing == Signing::Goes
            && self.in_flight() < self.options.window
            && self.retries.may_cut(self.spool.in_flight(), Instant::now())
    }

    /// Returns whether new events can stay in the channel for now, because neither a batch nor a sync is due
    /// yet.
    pub(super) fn gathers(&self) -> bool {
        let left = |of: Option<Duration>| of.is_some_and(|left| !left.is_zero());
        !self.pace.gather.is_zero() && left(self.batch_left()) && left(self.sync_left())
    }

    /// Starts the wait timer if there are unbatched events, and otherwise clears it.
    pub(super) fn note_waiting(&mut self) {
        if self.spool.unbatched() == 0 {
            self.pace.waiting = None;
        } else {
            self.pace.waiting.get_or_insert_with(Instant::now);
        }
    }

    /// Returns the time until the next sync is due, or `None` if everything is synced.
    pub(super) fn sync_left(&self) -> Option<Duration> {
        Some(self.pace.sync_left(self.unsynced?, Instant::now()))
    }

    pub(super) fn backlog_is_full(&self) -> bool {
        self.spool.unbatched() >= 2 * self.options.limits.events as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    #[test]
    fn a_first_event_waits_for_nothing_and_those_after_it_for_each_other() {
        let start = Instant::now();
        let mut pace = Pace::new(MS(10), MS(50));
        assert_eq!(pace.left(start, true, start), MS(0));
        pace.cut = Some(start);
        assert_eq!(pace.left(start + MS(10), true, start + MS(10)), MS(40));
        assert_eq!(
            pace.left(start + MS(45), false, start + MS(45)),
            MS(10),
            "one is under way"
        );
        assert_eq!(pace.left(start + MS(70), true, start + MS(70)), MS(0));
    }

    #[test]
    fn without_gathering_only_what_is_under_way_is_waited_for() {
        let start = Instant::now();
        let mut pace = Pace::new(MS(10), MS(0));
        pace.cut = Some(start);
        assert_eq!(pace.left(start + MS(1), true, start + MS(1)), MS(0));
        assert_eq!(pace.left(start + MS(1), false, start + MS(3)), MS(8));
        assert_eq!(pace.sync_left(start, start + MS(4)), MS(6));
    }

    #[test]
    fn what_waits_for_a_batch_is_synced_with_it_and_soon_enough() {
        let start = Instant::now();
        assert_eq!(Pace::new(MS(10), MS(50)).sync_left(start, start), MS(50));
        assert_eq!(Pace::new(MS(10), MS(5000)).sync_left(start, start), SYNC_WITHIN);
    }
}
