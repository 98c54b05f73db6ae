//! Reads what any stretch of a container's life comes to, in logarithmic time.
//!
//! A collector can record any number of hosts, gaps and limits. So the meter keeps running totals, and a stretch is the difference of two
//! readings.

use super::bounds::{Bound, Bounds};
use super::capacity::{Capacity, elapsed};
use super::interval::{Interval, merged};
use super::life::{HostCap, Life};
use super::measure::Range;
use super::used::Used;
use super::watch::{Index, Watch};

/// See the module.
#[derive(Debug)]
pub struct Meter<'a> {
    index: &'a Index,
    cap: HostCap,
    /// Ascending. The first stage begins at the earliest moment.
    stages: Vec<Stage>,
}

/// A time in which the container's own record does not change. Its host may change, and its collector may have gaps.
#[derive(Debug, Clone, Copy)]
struct Stage {
    since: i64,
    bounds: Bounds,
    pauses: Pauses,
    /// The totals of all earlier stages.
    before: Reading,
}

/// When it is known whether the container was paused.
#[derive(Debug, Clone, Copy)]
enum Pauses {
    Known,
    KnownOutsideGaps,
    Unknown,
}

/// What a time comes to, if the container ran then.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reading {
    /// The whole time.
    pub all: Used,
    /// The part in which the container may have been paused, or not.
    pub doubtful: Used,
}

impl<'a> Meter<'a> {
    /// `watch` is what the life's collector says of itself.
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

    /// What a time comes to.
    pub fn read(&self, time: Interval) -> Reading {
        let (start, end) = (self.until(time.from), self.until(time.to));
        Reading {
            all: end.all - start.all,
            doubtful: end.doubtful - start.doubtful,
        }
    }

    /// The totals of all time before a moment.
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
        let doubtful = match stage.pauses {
            Pauses::Known => Used::default(),
            Pauses::KnownOutsideGaps => {
                let [from, to] = [stage.since, moment].map(|at| self.index.gaps.length_before(at));
                self.used(stage.bounds, &self.index.in_gaps, from..to)
            }
            Pauses::Unknown => all,
        };
        Reading {
            all: stage.before.all + all,
            doubtful: stage.before.doubtful + doubtful,
        }
    }

    /// What a time on the clock of `host` comes to.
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

/// Whether a moment is in one of the times, which ascend and do not overlap.
fn contains(times: &[Interval], moment: i64) -> bool {
    let next = times.get(times.partition_point(|time| time.to <= moment));
    next.is_some_and(|time| time.contains(moment))
}
