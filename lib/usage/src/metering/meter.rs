//! Computes a container's usage over any interval, in logarithmic time.
//!
//! A collector can record any number of hosts, gaps and limits. So the meter keeps running totals, and the
//! usage of an interval is the difference of two totals.

use super::bounds::{Bound, Bounds};
use super::used::{Range, Used};
use crate::collector::host::{Capacity, elapsed};
use crate::collector::watch::{Watch, WatchIndex};
use crate::interval::{Interval, merged};
use crate::runs::life::{HostCap, Life};

/// The running totals of one container's limits over time, from which the usage of any interval can be read.
#[derive(Debug)]
pub struct Meter<'a> {
    index: &'a WatchIndex,
    cap: HostCap,
    /// The intervals with constant limits, sorted by start. The first begins at `i64::MIN`.
    stages: Vec<Stage>,
}

/// An interval in which neither the container's own limits nor the certainty of its pauses change. Within a
/// stage, the host's capacity may still change, and the collector may have gaps.
#[derive(Debug, Clone, Copy)]
struct Stage {
    since: i64,
    bounds: Bounds,
    pauses: Pauses,
    /// The totals of all earlier stages.
    before: Reading,
}

/// Whether we know when the container was paused during a [`Stage`].
#[derive(Debug, Clone, Copy)]
enum Pauses {
    Known,
    KnownOutsideGaps,
    Unknown,
}

/// The usage of an interval, assuming that the container ran throughout it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reading {
    /// The usage of the whole interval.
    pub all: Used,
    /// The part of `all` during which it is uncertain whether the container was paused.
    pub maybe_paused: Used,
}

impl<'a> Meter<'a> {
    /// Builds the meter for a container's [`Life`]. `watch` has the reports of the container's collector.
    pub fn of(life: &Life, watch: &'a Watch) -> Self {
        let index = watch.index();
        let unknown = merged(life.unknown_pauses.iter().map(|unknown| unknown.time).collect());
        let around = life
            .runs_with_gaps
            .iter()
            .filter_map(|run| index.gaps.around(*run));
        let around = merged(around.collect());
        let edges = unknown
            .iter()
            .chain(&around)
            .flat_map(|time| [time.from, time.to]);
        let mut cuts: Vec<i64> = edges.chain(life.changes_of_bounds()).chain([i64::MIN]).collect();
        cuts.sort_unstable();
        cuts.dedup();
        let stages = Vec::with_capacity(cuts.len());
        let mut meter = Self {
            index,
            cap: life.cap,
            stages,
        };
        for (since, bounds) in cuts.iter().copied().zip(life.bounds_at(&cuts)) {
            let pauses = match (contains(&unknown, since), contains(&around, since)) {
                (true, _) => Pauses::Unknown,
                (false, true) => Pauses::KnownOutsideGaps,
                (false, false) => Pauses::Known,
            };
            let before = meter.until(since);
            meter.stages.push(Stage {
                since,
                bounds,
                pauses,
                before,
            });
        }
        meter
    }

    /// Returns the usage of an interval, assuming that the container ran throughout it.
    pub fn read(&self, time: Interval) -> Reading {
        let (start, end) = (self.until(time.from), self.until(time.to));
        Reading {
            all: end.all - start.all,
            maybe_paused: end.maybe_paused - start.maybe_paused,
        }
    }

    /// Returns the totals of all time before `moment`.
    fn until(&self, moment: i64) -> Reading {
        let next = self.stages.partition_point(|stage| stage.since <= moment);
        let Some(stage) = self.stages.get(next.saturating_sub(1)) else {
            return Reading::default();
        };
        let all = self.used(
            stage.bounds,
            &self.index.always,
            elapsed(stage.since)..elapsed(moment),
        );
        let maybe_paused = match stage.pauses {
            Pauses::Known => Used::default(),
            Pauses::KnownOutsideGaps => {
                let [from, to] = [stage.since, moment].map(|at| self.index.gaps.length_before(at));
                self.used(stage.bounds, &self.index.in_gaps, from..to)
            }
            Pauses::Unknown => all,
        };
        Reading {
            all: stage.before.all + all,
            maybe_paused: stage.before.maybe_paused + maybe_paused,
        }
    }

    /// Returns the usage of `time` under constant limits. `time` is a range on the time axis of `host`.
    fn used(&self, bounds: Bounds, host: &Capacity, time: std::ops::Range<u64>) -> Used {
        let length = u128::from(time.end - time.start);
        let unlimited = |bound: Bound| if bound.may_be_unlimited { length } else { 0 };
        Used {
            run: Range {
                least: length,
                most: length,
            },
            cpu: bounds.cpu.sum(&host.cpu, &time, self.cap),
            memory: bounds.memory.sum(&host.memory, &time, self.cap),
            requested_cpu: bounds.requested_cpu.sum(&host.cpu, &time, self.cap),
            requested_memory: bounds.requested_memory.sum(&host.memory, &time, self.cap),
            without_cpu_limit: unlimited(bounds.cpu),
            without_memory_limit: unlimited(bounds.memory),
        }
    }
}

/// Returns whether `moment` lies in one of `times`, which ascend and do not overlap.
fn contains(times: &[Interval], moment: i64) -> bool {
    let next = times.get(times.partition_point(|time| time.to <= moment));
    next.is_some_and(|time| time.contains(moment))
}
