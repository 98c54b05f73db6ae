//! The quantities of usage, each as a range.

use crate::meters::{Meter, PerMeter};
use borsh::{BorshDeserialize, BorshSerialize};
use std::ops::{AddAssign, SubAssign};

/// The usage of an interval, assuming that a container ran throughout it. Paused time counts like running
/// time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Used {
    /// The length of the interval, in nanoseconds.
    pub run: Range,
    /// Each meter's amount times the length in nanoseconds.
    pub metered: PerMeter<Range>,
    /// The time without a limit of each meter, in nanoseconds.
    pub unlimited: PerMeter<u128>,
}

impl Used {
    /// Sets the lowest amounts to zero, for a time in which the container may not have run.
    #[must_use]
    pub fn uncertain(mut self) -> Self {
        self.run.least = 0;
        for meter in Meter::ALL {
            self.metered[meter].least = 0;
        }
        self
    }

    fn combine(&mut self, other: &Self, how: impl Fn(u128, u128) -> u128) {
        let range = |one: Range, other: Range| Range {
            least: how(one.least, other.least),
            most: how(one.most, other.most),
        };
        self.run = range(self.run, other.run);
        for meter in Meter::ALL {
            self.metered[meter] = range(self.metered[meter], other.metered[meter]);
            self.unlimited[meter] = how(self.unlimited[meter], other.unlimited[meter]);
        }
    }
}

impl AddAssign<&Self> for Used {
    fn add_assign(&mut self, other: &Self) {
        self.combine(other, u128::saturating_add);
    }
}

/// Subtracts the usage of a part of the same interval.
impl SubAssign<&Self> for Used {
    fn sub_assign(&mut self, part: &Self) {
        self.combine(part, u128::saturating_sub);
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
