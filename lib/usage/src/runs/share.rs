//! A container's share of its host: its CPU and memory limits, and its Kubernetes requests.

use crate::collector::host::{CPU, Host};
use crate::text::decimal;
use e2l_ledger::event::Resources;

/// The container engines' default period of a CPU quota, in microseconds.
const QUOTA_PERIOD: i64 = 100_000;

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
    pub(crate) fn unlimited() -> Self {
        Self::of(None, &Host::default())
    }

    /// Returns the share of a container with these limits, on a host of unknown size.
    pub(crate) fn own(limits: &Resources) -> Self {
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
