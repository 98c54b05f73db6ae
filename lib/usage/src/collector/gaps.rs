//! A collector's gaps, indexed so that each query takes logarithmic time.

use crate::interval::{Interval, merged};
use e2l_ledger::event::report::GapKind;
use std::collections::BTreeSet;

/// Possibly overlapping intervals, sorted by start. Each end is replaced by the latest end so far, so that
/// the ends ascend too and allow binary search.
#[derive(Debug, Clone, Default)]
struct Reach(Vec<Interval>);

impl Reach {
    fn of(mut times: Vec<Interval>) -> Self {
        times.sort_unstable();
        let mut end = i64::MIN;
        for time in &mut times {
            end = end.max(time.to);
            time.to = end;
        }
        Self(times)
    }

    /// Returns the latest end of the intervals that start before `before`.
    fn last_end(&self, before: i64) -> Option<i64> {
        let next = self.0.partition_point(|time| time.from < before);
        Some(self.0.get(next.checked_sub(1)?)?.to)
    }

    /// Returns the earliest start of the intervals that end at `until` or later.
    fn first_start(&self, until: i64) -> Option<i64> {
        let first = self.0.partition_point(|time| time.to < until);
        Some(self.0.get(first)?.from)
    }

    /// Returns whether a single interval overlaps both `one` and `other`.
    fn overlaps(&self, one: Interval, other: Interval) -> bool {
        let end = self.last_end(one.to.min(other.to));
        end.is_some_and(|end| end > one.from.max(other.from))
    }
}

/// An index of one collector's gaps, for queries by time.
#[derive(Debug, Clone, Default)]
pub struct GapIndex {
    all: Reach,
    by_kind: Vec<(GapKind, Reach)>,
    /// The union of all gaps, as ascending intervals that do not overlap.
    times: Vec<Interval>,
    /// For each interval in `times`, the total length of all earlier ones, in nanoseconds.
    before: Vec<u64>,
}

impl GapIndex {
    /// Builds the index of a collector's gaps.
    pub fn of(gaps: &[HostGap]) -> Self {
        let gaps = || gaps.iter().filter(|gap| gap.time.length() > 0);
        let of_kind = |kind| {
            Reach::of(
                gaps()
                    .filter(|gap| gap.kind == kind)
                    .map(|gap| gap.time)
                    .collect(),
            )
        };
        let kinds = BTreeSet::from_iter(gaps().map(|gap| gap.kind));
        let all: Vec<Interval> = gaps().map(|gap| gap.time).collect();
        let times = merged(all.clone());
        let before = times.iter().scan(0, |sum: &mut u64, time| {
            Some(std::mem::replace(sum, *sum + time.length()))
        });
        Self {
            all: Reach::of(all),
            by_kind: kinds.into_iter().map(|kind| (kind, of_kind(kind))).collect(),
            before: before.collect(),
            times,
        }
    }

    /// Returns the total length of all gaps before `moment`, in nanoseconds. It serves as a clock that runs
    /// only within gaps.
    pub fn length_before(&self, moment: i64) -> u64 {
        let next = self.times.partition_point(|time| time.from < moment);
        let last = next.saturating_sub(1);
        let last = self.times.get(last).zip(self.before.get(last));
        last.map_or(0, |(time, before)| {
            before + Interval::new(time.from, time.to.min(moment)).length()
        })
    }

    /// Returns the interval from the first start to the last end of the gaps that overlap `time`; `None` if
    /// no gap does.
    pub fn around(&self, time: Interval) -> Option<Interval> {
        let from = self.all.first_start(time.from.checked_add(1)?)?;
        let around = Interval::new(from, self.all.last_end(time.to)?);
        self.all.overlaps(time, time).then_some(around)
    }

    /// Returns the earliest start of the gaps that contain `moment` or end at it, or else `moment` itself.
    pub fn since(&self, moment: i64) -> i64 {
        self.all
            .first_start(moment)
            .map_or(moment, |from| from.min(moment))
    }

    /// Returns the merged gaps that overlap `time`, ascending.
    pub fn overlapping(&self, time: Interval) -> &[Interval] {
        let first = self.times.partition_point(|gap| gap.to <= time.from);
        let end = self.times.partition_point(|gap| gap.from < time.to);
        self.times.get(first..end).unwrap_or_default()
    }

    /// Returns the kinds of the gaps that overlap both `period` and one of `runs`.
    pub fn kinds(&self, runs: &[Interval], period: Interval) -> impl Iterator<Item = GapKind> {
        let concerned = self.by_kind.iter().filter(move |(_, gaps)| {
            period.length() > 0 && runs.iter().any(|run| gaps.overlaps(*run, period))
        });
        concerned.map(|(kind, _)| *kind)
    }
}

/// A host-wide gap: an interval in which a collector may have missed events of any container, or whole
/// containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostGap {
    /// The interval in which events may be missing.
    pub time: Interval,
    /// The cause of the gap.
    pub kind: GapKind,
    /// The collector's explanation for people, cut after 512 bytes.
    pub reason: String,
}
