//! The rate limit on an actor's changes to its own peer.

use crate::encoding::Canonical;
use borsh::{BorshDeserialize, BorshSerialize};

/// How often an actor may move or replace its own peer within [`PERIOD_NANO`] without others' approval.
const MOST: usize = 8;
/// 24 hours of block time, nanoseconds.
const PERIOD_NANO: i64 = 24 * 3600 * 1_000_000_000;

/// Rate limit on the changes that an actor makes to its own peer: 8 in 24 hours.
///
/// Such changes need nobody else's approval. They must be limited, because every peer and reader stores every
/// past configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OwnChanges {
    /// Block times of the last 8 changes, the newest last, in nanoseconds since the Unix epoch.
    times_nano: Vec<i64>,
}

impl Canonical for OwnChanges {
    const WHAT: &'static str = "times of an actor's own changes";
}

impl OwnChanges {
    /// Whether the actor may make another change without others' approval, at block time `now_nano`.
    pub fn may_decide(&self, now_nano: i64) -> bool {
        let oldest = self.times_nano.first();
        self.times_nano.len() < MOST
            || oldest.is_some_and(|oldest| now_nano.saturating_sub(*oldest) >= PERIOD_NANO)
    }

    /// Records a change that was approved at block time `now_nano`.
    pub fn add(&mut self, now_nano: i64) {
        self.times_nano.push(now_nano);
        let surplus = self.times_nano.len().saturating_sub(MOST);
        self.times_nano.drain(..surplus);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_actor_decides_alone_eight_times_a_day() {
        let mut own = OwnChanges::default();
        for time in 0..MOST as i64 {
            assert!(own.may_decide(time));
            own.add(time);
        }
        assert!(!own.may_decide(PERIOD_NANO - 1));
        assert!(own.may_decide(PERIOD_NANO));
        own.add(PERIOD_NANO);
        assert!(!own.may_decide(PERIOD_NANO), "the second was a nanosecond later");
        assert!(own.may_decide(PERIOD_NANO + 1));
    }
}
