//! A collector's host, and its capacity over time.

use super::step_function::StepFunction;
use borsh::{BorshDeserialize, BorshSerialize};

/// A host's CPUs and memory, as functions of time.
#[derive(Debug, Clone)]
pub struct Capacity {
    /// The number of CPUs, in billionths of a CPU; 0 while it is unknown.
    pub cpu: StepFunction,
    /// The memory, in bytes; 0 while it is unknown.
    pub memory: StepFunction,
}

impl Capacity {
    /// Builds the CPU and memory functions from host reports with ascending times. `clock` maps a time to the
    /// functions' time axis, which counts either all nanoseconds ([`elapsed`]) or only those within gaps.
    pub fn of(hosts: &[(i64, Host)], clock: impl Fn(i64) -> u64) -> Self {
        let steps = |amount: fn(&Host) -> u64| {
            StepFunction::of(hosts.iter().map(|(since, host)| (clock(*since), amount(host))))
        };
        Self {
            cpu: steps(|host| host.cpus.unwrap_or(0).saturating_mul(CPU)),
            memory: steps(|host| host.memory.unwrap_or(0)),
        }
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
