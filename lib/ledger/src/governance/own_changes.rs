use crate::canonical::Canonical;
use borsh::{BorshDeserialize, BorshSerialize};

/// Changes of its own peer that an actor may decide on alone within [`PERIOD_NANO`].
const MOST: usize = 8;
/// 24 hours of block time, nanoseconds.
const PERIOD_NANO: i64 = 24 * 3600 * 1_000_000_000;

/// When an actor's last changes of its own peer were approved. It needs nobody's approval for them, and every peer and verifier keeps each
/// configuration that there was: so there may not be any number of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OwnChanges {
    /// Times of their blocks, nanoseconds since the Unix epoch; the last 8, the newest last.
    times_nano: Vec<i64>,
}

impl Canonical for OwnChanges {
    const WHAT: &'static str = "times of an actor's own changes";
}

impl OwnChanges {
    /// Whether the actor may decide on one more alone, at this time of a block.
    pub fn may_decide(&self, now_nano: i64) -> bool {
        let oldest = self.times_nano.first();
        self.times_nano.len() < MOST
            || oldest.is_some_and(|oldest| now_nano.saturating_sub(*oldest) >= PERIOD_NANO)
    }

    /// One was approved at this time of a block.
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
