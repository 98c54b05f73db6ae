//! How often a leader orders an actor's requests while too many blocks wait to be final. Pure: times are arguments.
//!
//! Each actor has its own pause, which grows with its blocks. An actor that sends requests without end thus adds few blocks, and delays
//! nobody but itself. Block times play no part, because an earlier leader may have chosen them.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

/// Pause after each of an actor's first blocks.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// Blocks after which the pause doubles.
const BLOCKS: u32 = 8;

/// For each actor: how many blocks had its requests, and when the last one was cut.
#[derive(Default)]
pub(super) struct Pace(HashMap<String, (u32, Instant)>);

impl Pace {
    /// Whether a block may have requests of this actor now.
    pub fn is_due(&self, actor: &str, now: Instant) -> bool {
        self.0.get(actor).is_none_or(|(blocks, last)| {
            now.saturating_duration_since(*last) >= FIRST_PAUSE * 2_u32.saturating_pow(blocks / BLOCKS)
        })
    }

    /// A block with requests of these actors was cut.
    pub fn note<'a>(&mut self, actors: impl Iterator<Item = &'a str>, now: Instant) {
        for actor in actors.collect::<BTreeSet<_>>() {
            let (blocks, last) = self.0.entry(actor.to_owned()).or_insert((0, now));
            (*blocks, *last) = (blocks.saturating_add(1), now);
        }
    }

    /// Blocks become final again.
    pub fn reset(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::unfinal::SURPLUS;

    #[test]
    fn requests_without_end_make_few_blocks_and_delay_no_other_actor() {
        let (mut pace, began, mut blocks) = (Pace::default(), Instant::now(), 0);
        let week = (0..7 * 24 * 3600).map(|second| began + Duration::from_secs(second));
        for now in week {
            if pace.is_due("liar", now) {
                pace.note(["liar", "liar"].into_iter(), now);
                blocks += 1;
                assert!(!pace.is_due("liar", now) && pace.is_due("honest", now));
            }
        }
        assert!((100..SURPLUS / 2).contains(&blocks), "{blocks}");
    }
}
