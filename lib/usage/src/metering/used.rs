//! The quantities of usage, each as a range.

use borsh::{BorshDeserialize, BorshSerialize};
use std::ops::{Add, AddAssign, Sub};

/// The usage of an interval, assuming that a container ran throughout it. Paused time counts like running
/// time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Used {
    /// The length of the interval, in nanoseconds.
    pub run: Range,
    /// The CPU limit times the length, in billionths of a CPU times nanoseconds.
    pub cpu: Range,
    /// The memory limit times the length, in bytes times nanoseconds.
    pub memory: Range,
    /// The Kubernetes CPU request times the length, in billionths of a CPU times nanoseconds.
    pub requested_cpu: Range,
    /// The Kubernetes memory request times the length, in bytes times nanoseconds.
    pub requested_memory: Range,
    /// Time without a CPU limit, in nanoseconds.
    pub without_cpu_limit: u128,
    /// Time without a memory limit, in nanoseconds.
    pub without_memory_limit: u128,
}

impl Used {
    /// Sets the lowest amounts to zero, for a time in which the container may not have run.
    #[must_use]
    pub fn uncertain(mut self) -> Self {
        for range in [
            &mut self.run,
            &mut self.cpu,
            &mut self.memory,
            &mut self.requested_cpu,
            &mut self.requested_memory,
        ] {
            range.least = 0;
        }
        self
    }

    fn combine(self, other: Self, how: fn(u128, u128) -> u128) -> Self {
        let range = |one: Range, other: Range| Range {
            least: how(one.least, other.least),
            most: how(one.most, other.most),
        };
        Self {
            run: range(self.run, other.run),
            cpu: range(self.cpu, other.cpu),
            memory: range(self.memory, other.memory),
            requested_cpu: range(self.requested_cpu, other.requested_cpu),
            requested_memory: range(self.requested_memory, other.requested_memory),
            without_cpu_limit: how(self.without_cpu_limit, other.without_cpu_limit),
            without_memory_limit: how(self.without_memory_limit, other.without_memory_limit),
        }
    }
}

impl Add for Used {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        self.combine(other, u128::saturating_add)
    }
}

/// Subtracts the usage of a part of the same interval.
impl Sub for Used {
    type Output = Self;

    fn sub(self, part: Self) -> Self {
        self.combine(part, u128::saturating_sub)
    }
}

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
