//! Time: intervals with their set operations, UTC days, and positions on the ledger.

use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::{Day, Event, is_probe};
use jiff::Timestamp;

/// A half-open interval of time, in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
pub struct Interval {
    /// The start, inclusive.
    pub from: i64,
    /// The end, exclusive. It is never before `from`.
    pub to: i64,
}

impl Interval {
    /// All time.
    pub const ALWAYS: Self = Self {
        from: i64::MIN,
        to: i64::MAX,
    };

    /// Creates an interval. If `to` is before `from`, the interval is empty. That can happen because a
    /// container engine's clocks differ slightly.
    pub fn new(from: i64, to: i64) -> Self {
        Self {
            from,
            to: to.max(from),
        }
    }

    /// Returns whether the interval contains a time.
    pub fn contains(self, nano: i64) -> bool {
        (self.from..self.to).contains(&nano)
    }

    /// Returns the interval's length, in nanoseconds.
    pub fn length(self) -> u64 {
        self.to.abs_diff(self.from)
    }

    /// Returns the intersection with another interval; `None` if it is empty.
    pub fn common(self, other: Self) -> Option<Self> {
        let (from, to) = (self.from.max(other.from), self.to.min(other.to));
        (from < to).then_some(Self { from, to })
    }

    /// Returns the non-empty intersections with `others`, which must ascend and not overlap.
    pub fn common_with(self, others: &[Self]) -> impl Iterator<Item = Self> {
        let first = others.partition_point(|other| other.to <= self.from);
        let others = others.get(first..).unwrap_or_default().iter();
        others.map_while(move |other| self.common(*other))
    }

    /// Cuts the interval at those of `moments` that lie within it, and returns the parts, ascending.
    pub fn cut_at(self, moments: impl IntoIterator<Item = i64>) -> Vec<Self> {
        let within = moments.into_iter().filter(|moment| self.contains(*moment));
        let mut bounds = Vec::from_iter(within.chain([self.from, self.to]));
        bounds.sort_unstable();
        bounds.dedup();
        let parts = bounds.iter().zip(bounds.iter().skip(1));
        parts.map(|(from, to)| Self::new(*from, *to)).collect()
    }

    /// Returns the parts of this interval outside `others`, which must ascend and not overlap.
    pub fn without(self, others: &[Self]) -> Vec<Self> {
        let (mut left, mut from) = (Vec::new(), self.from);
        for other in self.common_with(others) {
            if from < other.from {
                left.push(Self { from, to: other.from });
            }
            from = other.to;
        }
        if from < self.to {
            left.push(Self { from, to: self.to });
        }
        left
    }
}

/// Returns the value in force at `moment`, from a list of changes with ascending times. The first value also
/// applies before its time.
pub fn held_at<T>(changes: &[(i64, T)], moment: i64) -> Option<&T> {
    let next = changes.partition_point(|(since, _)| *since <= moment);
    changes.get(next.saturating_sub(1)).map(|(_, held)| held)
}

/// Returns the union of intervals, as ascending intervals that neither overlap nor touch.
pub fn merged(mut intervals: Vec<Interval>) -> Vec<Interval> {
    intervals.retain(|interval| interval.from < interval.to);
    intervals.sort_unstable();
    let mut merged: Vec<Interval> = Vec::with_capacity(intervals.len());
    for interval in intervals {
        match merged.last_mut() {
            Some(last) if interval.from <= last.to => last.to = last.to.max(interval.to),
            _ => merged.push(interval),
        }
    }
    merged
}

/// Nanoseconds per day.
pub const DAY: i64 = 86_400_000_000_000;

/// Returns the interval of a UTC day. Days beyond the year 2262 saturate at `i64::MAX`.
pub fn time_of(day: Day) -> Interval {
    let midnight = format!("{day}T00:00:00Z").parse::<Timestamp>();
    // Every `Day` is a valid date from 1970 on. Only the last ones of the year 9999 are out of range.
    let from = midnight.map_or(i128::MAX, Timestamp::as_nanosecond);
    let from = i64::try_from(from).unwrap_or(i64::MAX);
    Interval::new(from, from.saturating_add(DAY))
}

/// Returns the latest event time that is accepted for a block: one day after the block's time. Both are
/// nanoseconds since the Unix epoch.
///
/// An event's own time can be ahead, because its host's clock can be wrong. But the block's time is not an
/// exact bound either: a leader can backdate a block by up to half a day before peers refuse it.
pub(crate) fn latest_nano(block_time_nano: i64) -> i64 {
    block_time_nano.saturating_add(DAY)
}

/// Caps the time of a health check or `exec` event at [`latest_nano`]. Other events are returned unchanged.
pub(crate) fn limit_probe(mut event: Event, block_time_nano: i64) -> Event {
    if is_probe(&event.action) {
        event.time_nano = event.time_nano.min(latest_nano(block_time_nano));
    }
    event
}

/// The position of an event on the ledger: its block's height, and its index in that block.
pub type LedgerPlace = (u64, u32);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_are_cut_and_joined() {
        let of = |(from, to)| Interval { from, to };
        let holes = merged([(7, 9), (2, 4), (3, 5), (5, 5), (5, 6)].map(of).into());
        assert_eq!(holes, [(2, 6), (7, 9)].map(of));
        assert_eq!(of((0, 10)).without(&holes), [(0, 2), (6, 7), (9, 10)].map(of));
        assert_eq!(of((3, 8)).without(&holes), [of((6, 7))]);
        assert!(of((2, 6)).without(&holes).is_empty());
        assert_eq!(Interval::new(5, 3).length(), 0);
        assert_eq!(Interval::new(i64::MIN, i64::MAX).length(), u64::MAX);
    }
}
