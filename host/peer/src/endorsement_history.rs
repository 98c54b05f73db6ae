//! Remembers how long this peer has had the others' endorsements of its chain.
//!
//! A liar can endorse two chains at the same moment. Each honest peer would then end its dispute before it has seen the other's endorsement.
//! So an endorsement helps to end a dispute only after this peer has held it for some time, and has gone on asking the other peer meanwhile.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

/// The highest height of this peer's chain that each actor has endorsed.
pub type Endorsed = BTreeMap<String, u64>;

/// Recent readings of [`Endorsed`], oldest first.
pub struct EndorsementHistory {
    delay: Duration,
    readings: VecDeque<(Instant, Endorsed)>,
}

impl EndorsementHistory {
    /// Its readings count once they are as old as `delay`.
    pub fn new(delay: Duration) -> Self {
        Self {
            delay,
            readings: VecDeque::new(),
        }
    }

    /// Adds a reading. Returns the newest one that is old enough, if there is one.
    pub fn advance(&mut self, now: Instant, endorsed: Endorsed) -> Option<Endorsed> {
        self.readings.push_back((now, endorsed));
        let old = self
            .readings
            .partition_point(|(at, _)| now.duration_since(*at) >= self.delay);
        self.readings.drain(..old.checked_sub(1)?);
        self.readings.front().map(|(_, endorsed)| endorsed.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reading_counts_after_the_delay_and_older_ones_are_dropped() {
        let (mut history, start) = (EndorsementHistory::new(Duration::from_secs(20)), Instant::now());
        let mut at = |second| {
            let endorsed = Endorsed::from([("user".to_owned(), second)]);
            let old = history.advance(start + Duration::from_secs(second), endorsed);
            old.map(|endorsed| endorsed["user"])
        };
        assert_eq!(
            [0, 5, 19, 20, 24, 39].map(&mut at),
            [None, None, None, Some(0), Some(0), Some(19)]
        );
        assert_eq!(history.readings.len(), 4);
    }
}
