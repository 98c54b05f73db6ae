//! What a collector's host had over time.

use super::measure::Share;
use super::steps::Steps;
use super::watch::Host;

/// See the module.
#[derive(Debug, Clone)]
pub struct Capacity {
    /// CPUs, in billionths of one.
    pub cpu: Steps,
    /// Memory, bytes.
    pub memory: Steps,
}

impl Capacity {
    /// Takes the hosts with their ascending moments. `clock` says how many nanoseconds count before a moment.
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

/// The clock that counts all time: nanoseconds since the earliest moment that can be written.
pub fn elapsed(moment: i64) -> u64 {
    moment.abs_diff(i64::MIN)
}
