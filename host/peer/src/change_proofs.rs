//! Remembers where the proof of each change of the configuration ends.
//!
//! A leader can put hundreds of blocks with useless endorsements above a change. One search through them can take a second.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// After a search for a missing proof, the next one waits this many times as long as that search took.
const PAUSE_FACTOR: u32 = 10;
/// Longest such pause. A stalled disk can make one search take minutes.
const LONGEST_PAUSE: Duration = Duration::from_secs(15);

/// The results of earlier searches. They are lost at a restart.
#[derive(Default)]
pub struct ChangeProofs {
    /// Maps the height of a change to the height whose endorsements prove it. Proofs that need a new authority are left out.
    ends: Mutex<BTreeMap<u64, u64>>,
    next_search: Mutex<Option<Instant>>,
}

impl ChangeProofs {
    /// The height at which the proof of this change ends, if one was found.
    pub fn end_of(&self, change: u64) -> Option<u64> {
        self.ends.lock().get(&change).copied()
    }

    /// Notes that the endorsements of the height `end` prove this change.
    pub fn found(&self, change: u64, end: u64) {
        self.ends.lock().insert(change, end);
    }

    /// Forgets the proofs that run past this height. New endorsements there may give a shorter one.
    pub fn forget_across(&self, height: u64) {
        self.ends
            .lock()
            .retain(|change, end| !(*change..*end).contains(&height));
    }

    /// Notes when a search for a missing proof began and ended.
    pub fn searched(&self, began: Instant, ended: Instant) {
        *self.next_search.lock() =
            Some(ended + LONGEST_PAUSE.min(PAUSE_FACTOR * ended.duration_since(began)));
    }

    /// Whether the search for a missing proof may be repeated.
    pub fn is_search_due(&self, now: Instant) -> bool {
        self.next_search.lock().is_none_or(|next| next <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_proofs_that_can_become_shorter_are_forgotten() {
        let proofs = ChangeProofs::default();
        for (change, end) in [(1, 5), (2, 9), (5, 9), (6, 9)] {
            proofs.found(change, end);
        }
        proofs.forget_across(5);
        assert_eq!(
            [1, 2, 5, 6].map(|change| proofs.end_of(change)),
            [Some(5), None, None, Some(9)]
        );
    }

    #[test]
    fn a_slow_search_is_repeated_after_a_long_pause() {
        let (proofs, began) = (ChangeProofs::default(), Instant::now());
        let at = |seconds| began + Duration::from_secs(seconds);
        proofs.searched(began, at(1));
        assert!(!proofs.is_search_due(at(10)) && proofs.is_search_due(at(11)));
        proofs.searched(began, at(60));
        assert!(proofs.is_search_due(at(75)));
    }
}
