//! A collector's gaps, arranged so that no question about a container has to look at all of them.

use super::interval::{Interval, merged};
use super::watch::HostGap;
use e2l_ledger::event::report::GapKind;
use std::collections::BTreeSet;

/// Intervals that may overlap, ascending by start. Each end is raised to the latest end so far, so the ends ascend too.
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

    /// The latest end of the intervals that begin before a moment.
    fn last_end(&self, before: i64) -> Option<i64> {
        let next = self.0.partition_point(|time| time.from < before);
        Some(self.0.get(next.checked_sub(1)?)?.to)
    }

    /// The earliest start of the intervals that end at a moment or later.
    fn first_start(&self, until: i64) -> Option<i64> {
        let first = self.0.partition_point(|time| time.to < until);
        Some(self.0.get(first)?.from)
    }

    /// Whether one interval overlaps both times.
    fn overlaps(&self, one: Interval, other: Interval) -> bool {
        let end = self.last_end(one.to.min(other.to));
        end.is_some_and(|end| end > one.from.max(other.from))
    }
}

/// See the module.
#[derive(Debug, Clone, Default)]
pub struct Gaps {
    all: Reach,
    by_kind: Vec<(GapKind, Reach)>,
    /// The moments of all gaps, as intervals that ascend and do not overlap.
    times: Vec<Interval>,
    /// For each of these times, the length of all earlier ones, nanoseconds.
    before: Vec<u64>,
}

impl Gaps {
    /// Arranges a collector's gaps.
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

    /// The length of all gaps before a moment, nanoseconds. It is a clock that runs only within gaps.
    pub fn length_before(&self, moment: i64) -> u64 {
        let next = self.times.partition_point(|time| time.from < moment);
        let last = next.saturating_sub(1);
        let last = self.times.get(last).zip(self.before.get(last));
        last.map_or(0, |(time, before)| {
            before + Interval::new(time.from, time.to.min(moment)).length()
        })
    }

    /// From the first start to the last end of the gaps that overlap a time; `None` if no gap does.
    pub fn around(&self, time: Interval) -> Option<Interval> {
        let from = self.all.first_start(time.from.checked_add(1)?)?;
        let around = Interval::new(from, self.all.last_end(time.to)?);
        self.all.overlaps(time, time).then_some(around)
    }

    /// The earliest start of the gaps that contain a moment or end at it. Without such a gap it is the moment itself.
    pub fn since(&self, moment: i64) -> i64 {
        self.all
            .first_start(moment)
            .map_or(moment, |from| from.min(moment))
    }

    /// The moments of the gaps that overlap a time, as intervals that ascend and do not overlap.
    pub fn overlapping(&self, time: Interval) -> &[Interval] {
        let first = self.times.partition_point(|gap| gap.to <= time.from);
        let end = self.times.partition_point(|gap| gap.from < time.to);
        self.times.get(first..end).unwrap_or_default()
    }

    /// The kinds of the gaps that overlap both a period and one of the runs.
    pub fn kinds(&self, runs: &[Interval], period: Interval) -> impl Iterator<Item = GapKind> {
        let concerned = self.by_kind.iter().filter(move |(_, gaps)| {
            period.length() > 0 && runs.iter().any(|run| gaps.overlaps(*run, period))
        });
        concerned.map(|(kind, _)| *kind)
    }
}
