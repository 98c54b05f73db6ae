//! Measures a container's usage within a period.

use super::interval::{Interval, merged};
use super::life::{End, Life};
use super::meter::Meter;
use super::used::Used;
use super::watch::{Host, Watch};
use crate::rows::decimal;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::Resources;
use std::collections::BTreeMap;
use std::ops::AddAssign;

/// One CPU, in billionths of a CPU.
const CPU: u64 = 1_000_000_000;
/// The container engines' default period of a CPU quota, in microseconds.
const QUOTA_PERIOD: i64 = 100_000;

/// The lowest and the highest possible value of a quantity. They are equal unless the usage is uncertain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Range {
    /// The lowest possible value.
    pub least: u128,
    /// The highest possible value.
    pub most: u128,
}

impl AddAssign for Range {
    fn add_assign(&mut self, other: Self) {
        self.least = self.least.saturating_add(other.least);
        self.most = self.most.saturating_add(other.most);
    }
}

/// A container's CPU and memory limits, and its Kubernetes requests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Share {
    /// The CPU limit, in billionths of a CPU.
    pub nano_cpus: u64,
    /// Whether the container has no CPU limit, and may use all of the host's CPUs.
    pub all_cpus: bool,
    /// The memory limit, in bytes.
    pub memory: u64,
    /// Whether the container has no memory limit, and may use all of the host's memory.
    pub all_memory: bool,
    /// The Kubernetes CPU request, in billionths of a CPU; 0 for none.
    pub requested_nano_cpus: u64,
    /// The Kubernetes memory request, in bytes; 0 for none.
    pub requested_memory: u64,
}

/// Formats CPUs and memory for people: `0.5 CPU, 256 MiB`, or `none`.
fn in_words(nano_cpus: Option<u64>, memory: Option<u64>) -> String {
    let amounts = [(nano_cpus, u128::from(CPU), "CPU"), (memory, 1 << 20, "MiB")];
    let each = amounts.into_iter().filter_map(|(amount, unit, name)| {
        let thousandths = (u128::from(amount?) * 1000 + unit / 2) / unit;
        Some(format!("{} {name}", decimal(thousandths, 3)))
    });
    each.reduce(|cpus, memory| format!("{cpus}, {memory}"))
        .unwrap_or_else(|| "none".to_owned())
}

impl Share {
    /// Formats the container's own limits for people: `0.5 CPU, 256 MiB`, or `none`.
    pub fn limits_in_words(&self) -> String {
        in_words(
            (!self.all_cpus).then_some(self.nano_cpus),
            (!self.all_memory).then_some(self.memory),
        )
    }

    /// Formats the container's Kubernetes requests for people: `0.5 CPU, 256 MiB`, or `none`.
    pub fn requests_in_words(&self) -> String {
        let [cpus, memory] =
            [self.requested_nano_cpus, self.requested_memory].map(|amount| (amount > 0).then_some(amount));
        in_words(cpus, memory)
    }

    /// Returns the share of a container without limits, on a host of unknown size.
    pub(super) fn unlimited() -> Self {
        Self::of(None, &Host::default())
    }

    /// Returns the share of a container with these limits, on a host of unknown size.
    pub(super) fn own(limits: &Resources) -> Self {
        Self::of(Some(limits), &Host::default())
    }

    /// Returns the share of a container with these limits on a host. A missing limit is replaced by the
    /// host's capacity, or by 0 if that is unknown.
    pub fn of(limits: Option<&Resources>, host: &Host) -> Self {
        let above_zero = |value: Option<i64>| {
            value
                .and_then(|value| u64::try_from(value).ok())
                .filter(|value| *value > 0)
        };
        let quota = |limits: &Resources| {
            let period = above_zero(limits.cpu_period).unwrap_or(QUOTA_PERIOD.unsigned_abs());
            let quota = above_zero(limits.cpu_quota)?;
            u64::try_from(u128::from(quota) * u128::from(CPU) / u128::from(period)).ok()
        };
        let pinned = |limits: &Resources| limits.cpuset_cpus.as_deref().and_then(cpus_of_set);
        let cpus = limits.and_then(|limits| {
            let bounds = [
                above_zero(limits.nano_cpus).or_else(|| quota(limits)),
                pinned(limits),
            ];
            bounds.into_iter().flatten().min()
        });
        let memory = limits.and_then(|limits| above_zero(limits.memory));
        Self {
            nano_cpus: cpus.unwrap_or(host.cpus.unwrap_or(0).saturating_mul(CPU)),
            all_cpus: cpus.is_none(),
            memory: memory.unwrap_or(host.memory.unwrap_or(0)),
            all_memory: memory.is_none(),
            requested_nano_cpus: limits
                .and_then(|limits| above_zero(limits.requested_nano_cpus))
                .unwrap_or(0),
            requested_memory: limits
                .and_then(|limits| above_zero(limits.requested_memory))
                .unwrap_or(0),
        }
    }
}

/// Counts the CPUs in a set such as `0-2,4`, in billionths of a CPU; `None` if the set is empty or malformed.
fn cpus_of_set(text: &str) -> Option<u64> {
    let counts = text.split(',').map(|part| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last): (u64, u64) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
        last.checked_sub(first)?.checked_add(1)
    });
    let count = counts.reduce(|all, more| all?.checked_add(more?))??;
    count.checked_mul(CPU)
}

/// The usage of one or more containers within a period.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Measured {
    /// The run time including pauses, in nanoseconds.
    pub run: Range,
    /// The paused time, in nanoseconds.
    pub paused: Range,
    /// The CPU limit times the run time, in billionths of a CPU times nanoseconds.
    pub cpu: Range,
    /// The memory limit times the run time, in bytes times nanoseconds.
    pub memory: Range,
    /// The Kubernetes CPU request times the run time, in billionths of a CPU times nanoseconds.
    pub requested_cpu: Range,
    /// The Kubernetes memory request times the run time, in bytes times nanoseconds.
    pub requested_memory: Range,
    /// The run time without a CPU limit, in nanoseconds. All of the host's CPUs count during it.
    pub without_cpu_limit: u128,
    /// The run time without a memory limit, in nanoseconds. All of the host's memory counts during it.
    pub without_memory_limit: u128,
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
        self.run += other.run;
        self.paused += other.paused;
        self.cpu += other.cpu;
        self.memory += other.memory;
        self.requested_cpu += other.requested_cpu;
        self.requested_memory += other.requested_memory;
        self.without_cpu_limit = self.without_cpu_limit.saturating_add(other.without_cpu_limit);
        self.without_memory_limit = self
            .without_memory_limit
            .saturating_add(other.without_memory_limit);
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
    fn add(&mut self, used: Used) {
        self.run += used.run;
        self.cpu += used.cpu;
        self.memory += used.memory;
        self.requested_cpu += used.requested_cpu;
        self.requested_memory += used.requested_memory;
        self.without_cpu_limit += used.without_cpu_limit;
        self.without_memory_limit += used.without_memory_limit;
    }
}

impl Life {
    /// Measures the container's usage within a period. `watch` has the reports of its collector.
    pub fn measure(&self, period: Interval, watch: &Watch) -> Measured {
        let (meter, unknown) = (Meter::of(self, watch), self.unknown_times());
        // A container engine may report overlapping runs. Their common time counts once.
        let runs = merged(
            self.runs
                .iter()
                .filter_map(|run| run.time.common(period))
                .collect(),
        );
        let (mut measured, mut doubtful) = (Measured::default(), 0);
        for time in runs.iter().flat_map(|run| run.without(&unknown)) {
            let reading = meter.read(time);
            measured.add(reading.all);
            doubtful += reading.doubtful.run.most;
        }
        for time in period.common_with(&unknown) {
            measured.add(meter.read(time).all.uncertain());
            doubtful += u128::from(time.length());
        }
        let least = self.surely_paused(period, &meter, (&runs, &unknown));
        measured.paused = Range {
            least,
            most: least + doubtful,
        };
        self.count(period, &mut measured);
        measured
    }

    /// Returns how long the container was certainly paused within a period, in nanoseconds.
    fn surely_paused(
        &self,
        period: Interval,
        meter: &Meter<'_>,
        (runs, unknown): (&[Interval], &[Interval]),
    ) -> u128 {
        let pauses = self.runs.iter().flat_map(|run| &run.pauses);
        let pauses = merged(pauses.filter_map(|pause| pause.common(period)).collect());
        let sure = |pause: Interval| {
            let doubtful = pause
                .common_with(runs)
                .map(|time| meter.read(time).doubtful.run.most);
            u128::from(pause.length()) - doubtful.sum::<u128>()
        };
        pauses
            .iter()
            .flat_map(|pause| pause.without(unknown))
            .map(sure)
            .sum()
    }

    fn count(&self, period: Interval, measured: &mut Measured) {
        for run in &self.runs {
            let begins = period.contains(run.time.from);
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
