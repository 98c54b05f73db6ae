//! Computes a container's usage over any interval, in logarithmic time.
//!
//! A collector can record any number of hosts, gaps and limits. So the integrator keeps running totals, and
//! the usage of an interval is the difference of two totals.

use super::bounds::Bounds;
use super::used::Used;
use crate::collector::host::{Capacity, elapsed};
use crate::collector::watch::{Watch, WatchIndex};
use crate::interval::{Interval, merged};
use crate::meters::{Meter, Missing, PerMeter};
use crate::runs::life::{HostCap, Life};

/// The running totals of one container's limits over time, from which the usage of any interval can be read.
#[derive(Debug)]
pub struct Integrator<'a> {
    index: &'a WatchIndex,
    cap: HostCap,
    is_read: PerMeter<bool>,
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

impl<'a> Integrator<'a> {
    /// Builds the integrator for a container's [`Life`]. `watch` has the reports of its collector. All but
    /// `meters` read zero.
    pub fn of(life: &Life, watch: &'a Watch, meters: &[Meter]) -> Self {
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
        let mut integrator = Self {
            index,
            cap: life.cap,
            is_read: PerMeter::from_fn(|meter| meters.contains(&meter)),
            stages,
        };
        for (since, bounds) in cuts.iter().copied().zip(life.bounds_at(&cuts)) {
            let pauses = match (contains(&unknown, since), contains(&around, since)) {
                (true, _) => Pauses::Unknown,
                (false, true) => Pauses::KnownOutsideGaps,
                (false, false) => Pauses::Known,
            };
            let before = integrator.until(since);
            integrator.stages.push(Stage {
                since,
                bounds,
                pauses,
                before,
            });
        }
        integrator
    }

    /// Returns the usage of an interval, assuming that the container ran throughout it.
    pub fn read(&self, time: Interval) -> Reading {
        let (start, mut reading) = (self.until(time.from), self.until(time.to));
        reading.all -= &start.all;
        reading.maybe_paused -= &start.maybe_paused;
        reading
    }

    /// Returns the times within `time` at which the container's limits, or the certainty of its pauses, may
    /// change, ascending. The edges of its collector's gaps and the changes of its host are not among them.
    pub fn changes_within(&self, time: Interval) -> impl Iterator<Item = i64> {
        let first = self.stages.partition_point(|stage| stage.since <= time.from);
        let stages = self.stages.get(first..).unwrap_or_default().iter();
        stages
            .map(|stage| stage.since)
            .take_while(move |since| *since < time.to)
    }

    /// Returns the totals of all time before `moment`.
    fn until(&self, moment: i64) -> Reading {
        let next = self.stages.partition_point(|stage| stage.since <= moment);
        let Some(stage) = self.stages.get(next.saturating_sub(1)) else {
            return Reading::default();
        };
        let all = self.used(
            &stage.bounds,
            &self.index.always,
            elapsed(stage.since)..elapsed(moment),
        );
        let mut reading = stage.before;
        reading.all += &all;
        match stage.pauses {
            Pauses::Known => {}
            Pauses::KnownOutsideGaps => {
                let [from, to] = [stage.since, moment].map(|at| self.index.gaps.length_before(at));
                reading.maybe_paused += &self.used(&stage.bounds, &self.index.in_gaps, from..to);
            }
            Pauses::Unknown => reading.maybe_paused += &all,
        }
        reading
    }

    /// Returns the usage of `time` under constant limits. `time` is a range on the time axis of `host`.
    fn used(&self, bounds: &Bounds, host: &Capacity, time: std::ops::Range<u64>) -> Used {
        let length = u128::from(time.end - time.start);
        let mut used = Used::default();
        (used.run.least, used.run.most) = (length, length);
        for meter in Meter::ALL.into_iter().filter(|meter| self.is_read[*meter]) {
            let (row, bound) = (meter.definition(), bounds[meter]);
            used.metered[meter] = bound.sum(host.get(row.capped_by), &time, self.cap);
            if bound.may_be_unlimited && row.missing != Missing::Zero {
                used.unlimited[meter] = length;
            }
        }
        used
    }
}

/// Returns whether `moment` lies in one of `times`, which ascend and do not overlap.
fn contains(times: &[Interval], moment: i64) -> bool {
    let next = times.get(times.partition_point(|time| time.to <= moment));
    next.is_some_and(|time| time.contains(moment))
}
