//! A collector's host, and its capacity over time.

use super::measure::Share;
use super::steps::Steps;
use super::watch::Host;

/// A host's CPUs and memory, as functions of time.
#[derive(Debug, Clone)]
pub struct Capacity {
    /// The number of CPUs, in billionths of a CPU; 0 while it is unknown.
    pub cpu: Steps,
    /// The memory, in bytes; 0 while it is unknown.
    pub memory: Steps,
}

impl Capacity {
    /// Builds the functions from host reports with ascending times. `clock` maps a time to the number of
    /// counted nanoseconds before it.
    pub fn of(hosts: &[(i64, Host)], clock: impl Fn(i64) -> u64) -> Self {
        let shares = hosts
            .iter()
            .map(|(since, host)| (clock(*since), Share::of(None, host)));
        Self {
            cpu: Steps::of(shares.clone().map(|(since, share)| (since, share.nano_cpus))),
            memory: Steps::of(shares.map(|(since, share)| (since, share.memory))),
        }
    }
}

/// Maps a time to the nanoseconds since `i64::MIN`. This is the clock that counts all time.
pub fn elapsed(moment: i64) -> u64 {
    moment.abs_diff(i64::MIN)
}
