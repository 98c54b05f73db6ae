//! Policies: how many voters must agree.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::fmt;

/// How many voters must endorse a block, or approve a governance proposal.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Policy {
    /// All voters.
    All,
    /// More than half.
    Majority,
    /// At least this many voters. Not allowed as the finality policy, where any two quorums must overlap.
    AtLeast(u32),
    /// At least two thirds.
    TwoThirds,
}

impl fmt::Display for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::All => f.write_str("all actors"),
            Self::Majority => f.write_str("a majority"),
            Self::TwoThirds => f.write_str("two thirds"),
            Self::AtLeast(count) => write!(f, "at least {count} actors"),
        }
    }
}

impl Policy {
    /// Returns how many of `voters` the policy requires: at least 1.
    pub fn required(self, voters: usize) -> usize {
        match self {
            Self::All => voters.max(1),
            Self::Majority => voters / 2 + 1,
            Self::TwoThirds => (2 * voters).div_ceil(3).max(1),
            Self::AtLeast(count) => (count as usize).max(1),
        }
    }

    /// Whether `signed` of `voters` are enough.
    pub fn is_met(self, signed: usize, voters: usize) -> bool {
        signed >= self.required(voters)
    }
}
