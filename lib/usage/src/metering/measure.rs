//! Measures a container's usage within a period.

use super::integrator::Integrator;
use super::used::{Range, Used};
use crate::collector::watch::Watch;
use crate::interval::{Interval, merged};
use crate::meters::{Meter, PerMeter};
use crate::runs::life::{End, Life};
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::BTreeMap;
use std::ops::AddAssign;

/// The usage of one or more containers within a period.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Measured {
    /// The run time including pauses, in nanoseconds.
    pub run: Range,
    /// The paused time, in nanoseconds.
    pub paused: Range,
    /// Each meter's amount times the run time in nanoseconds.
    pub metered: PerMeter<Range>,
    /// The run time without a limit of each meter, in nanoseconds. The whole host counts during it.
    pub unlimited: PerMeter<u128>,
    /// The number of runs that began in the period.
    pub starts: u64,
    /// The sum of [`Run::restarts`](crate::Run::restarts) over the runs that began in the period.
    pub restarts: u64,
    /// The number of runs that overlap the period, or began in it.
    pub runs: u64,
    /// The number of runs that began before the period's end and are not known to have ended.
    pub open: u64,
    /// The number of runs that ended in the period, by exit code. Runs without a known exit code are not
    /// counted.
    pub exits: BTreeMap<i64, u64>,
    /// The number of runs that were killed for lack of memory in the period.
    pub out_of_memory: u64,
}

impl AddAssign<&Self> for Measured {
    fn add_assign(&mut self, other: &Self) {
        self.add(&Used {
            run: other.run,
            metered: other.metered,
            unlimited: other.unlimited,
        });
        self.paused += other.paused;
        self.starts += other.starts;
        self.restarts += other.restarts;
        self.runs += other.runs;
        self.open += other.open;
        self.out_of_memory += other.out_of_memory;
        for (code, count) in &other.exits {
            *self.exits.entry(*code).or_default() += count;
        }
    }
}

impl Measured {
    fn add(&mut self, used: &Used) {
        self.run += used.run;
        for meter in Meter::ALL {
            self.metered[meter] += used.metered[meter];
            self.unlimited[meter] = self.unlimited[meter].saturating_add(used.unlimited[meter]);
        }
    }
}

impl Life {
    /// Measures the container's usage within a period. `watch` has the reports of its collector.
    pub fn measure(&self, period: Interval, watch: &Watch) -> Measured {
        let (integrator, unknown) = (Integrator::of(self, watch, &Meter::ALL), self.unknown_times());
        // A container engine may report overlapping runs. Their common time counts once.
        let runs = merged(
            self.runs
                .iter()
                .filter_map(|run| run.time.common(period))
                .collect(),
        );
        let (mut measured, mut maybe_paused) = (Measured::default(), 0);
        for time in runs.iter().flat_map(|run| run.without(&unknown)) {
            let reading = integrator.read(time);
            measured.add(&reading.all);
            maybe_paused += reading.maybe_paused.run.most;
        }
        let repeated = self.repeated.iter().filter_map(|time| time.common(period));
        for time in period.common_with(&unknown).chain(repeated) {
            measured.add(&integrator.read(time).all.uncertain());
            maybe_paused += u128::from(time.length());
        }
        let least = self.surely_paused(period, &integrator, (&runs, &unknown));
        measured.paused = Range {
            least,
            most: least + maybe_paused,
        };
        self.count(period, &mut measured);
        measured
    }

    /// Returns how long the container was certainly paused within a period, in nanoseconds.
    fn surely_paused(
        &self,
        period: Interval,
        integrator: &Integrator<'_>,
        (runs, unknown): (&[Interval], &[Interval]),
    ) -> u128 {
        let pauses = self.runs.iter().flat_map(|run| &run.pauses);
        let pauses = merged(pauses.filter_map(|pause| pause.common(period)).collect());
        let sure = |pause: Interval| {
            let maybe_paused = pause
                .common_with(runs)
                .map(|time| integrator.read(time).maybe_paused.run.most);
            u128::from(pause.length()) - maybe_paused.sum::<u128>()
        };
        pauses
            .iter()
            .flat_map(|pause| pause.without(unknown))
            .map(sure)
            .sum()
    }

    fn count(&self, period: Interval, measured: &mut Measured) {
        for run in &self.runs {
            let begins = period.contains(run.time.from) && !run.is_continued;
            measured.starts += u64::from(begins);
            measured.restarts += u64::from(begins) * u64::from(run.restarts);
            measured.runs += u64::from(run.is_within(period));
            match run.end {
                End::Ended {
                    exit_code,
                    oom_killed,
                } if period.contains(run.time.to) => {
                    if let Some(code) = exit_code {
                        *measured.exits.entry(code).or_default() += 1;
                    }
                    measured.out_of_memory += u64::from(oom_killed);
                }
                End::Open if run.time.from < period.to => measured.open += 1,
                _ => {}
            }
        }
    }
}
