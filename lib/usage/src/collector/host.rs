//! A collector's host, and its capacity over time.

use super::step_function::{StepFunction, times};
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::LazyLock;

/// Something of which a host reports how much it has.
#[derive(Debug, Clone, Copy)]
pub enum HostResource {
    Cpu,
    Memory,
}

impl HostResource {
    pub const ALL: [Self; 2] = [Self::Cpu, Self::Memory];

    /// Returns how much a host has, in billionths of a CPU or in bytes; `None` if that is unknown.
    pub fn of(self, host: &Host) -> Option<u128> {
        match self {
            Self::Cpu => host.cpus.map(|cpus| times(cpus, CPU)),
            Self::Memory => host.memory.map(u128::from),
        }
    }
}

/// Each [`HostResource`] of a host, as a function of time. It is 0 while it is unknown.
#[derive(Debug, Clone)]
pub struct Capacity([StepFunction; HostResource::ALL.len()]);

impl Capacity {
    /// Builds the functions from host reports with ascending times. `clock` maps a time to the functions'
    /// time axis, which counts either all nanoseconds ([`elapsed`]) or only those within gaps.
    pub fn of(hosts: &[(i64, Host)], clock: impl Fn(i64) -> u64) -> Self {
        Self(HostResource::ALL.map(|resource| {
            let amount = |host| u64::try_from(resource.of(host).unwrap_or(0)).unwrap_or(u64::MAX);
            StepFunction::of(hosts.iter().map(|(since, host)| (clock(*since), amount(host))))
        }))
    }

    /// Returns the function of a resource. For `None`, the capacity is unknown at all times.
    pub fn get(&self, resource: Option<HostResource>) -> &StepFunction {
        static UNKNOWN: LazyLock<StepFunction> = LazyLock::new(|| StepFunction::of(std::iter::empty()));
        resource.map_or_else(|| &*UNKNOWN, |resource| &self.0[resource as usize])
    }
}

/// Maps a time to the nanoseconds since `i64::MIN`. This is the `clock` for [`Capacity::of`] that counts all
/// time.
pub fn elapsed(moment: i64) -> u64 {
    moment.abs_diff(i64::MIN)
}

/// The host of a container engine, as its collector has reported it. Texts of more than 512 bytes are
/// shortened.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Host {
    /// The host's name.
    pub name: Option<String>,
    /// The host's node id in a Swarm.
    pub swarm_node: Option<String>,
    /// The number of CPUs.
    pub cpus: Option<u64>,
    /// The memory, in bytes.
    pub memory: Option<u64>,
    /// Whether the collector watches the host as a Kubernetes node.
    pub is_kubernetes: bool,
}

/// One CPU, in billionths of a CPU.
pub const CPU: u64 = 1_000_000_000;
