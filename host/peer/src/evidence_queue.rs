//! Decides which piece of evidence a link passes on next.
//!
//! A restarted peer does not know what the other one has, so it sends everything again. A liar can make that megabytes.
//! Old pieces that convict nobody new therefore get only a small share of the line.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The pause after a deferred piece, as a multiple of the time that its message took.
const PAUSE_FACTOR: u32 = 30;

/// What one link has still to pass on. Pieces are named by their index in the evidence book.
#[derive(Default)]
pub struct EvidenceQueue {
    /// All pieces below this index are sent or deferred.
    next: usize,
    deferred: VecDeque<usize>,
    paused_until: Option<Instant>,
}

impl EvidenceQueue {
    /// A queue that sends these pieces last and slowly. Their indexes must ascend.
    pub fn deferring(deferred: VecDeque<usize>) -> Self {
        Self {
            deferred,
            ..Self::default()
        }
    }

    /// The piece to send now, if the book has `count` pieces.
    pub fn due(&self, count: usize, now: Instant) -> Option<usize> {
        let urgent = (self.next..count).find(|index| self.deferred.binary_search(index).is_err());
        urgent.or(self
            .deferred
            .front()
            .copied()
            .filter(|_| self.paused_until <= Some(now)))
    }

    /// Notes that the other peer has taken the piece that was due, in a message that `took` this long.
    pub fn sent(&mut self, index: usize, took: Duration, now: Instant) {
        self.next = self.next.max(index + 1);
        if self.deferred.pop_front_if(|first| *first == index).is_some() {
            self.paused_until = Some(now + took * PAUSE_FACTOR);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_evidence_is_sent_slowly_and_delays_no_new_evidence() {
        let (mut queue, start) = (EvidenceQueue::deferring([1, 3, 4].into()), Instant::now());
        let mut sent_at = |second, count| {
            let now = start + Duration::from_secs(second);
            let send = || {
                queue
                    .due(count, now)
                    .inspect(|index| queue.sent(*index, Duration::from_secs(1), now))
            };
            Vec::from_iter(std::iter::from_fn(send))
        };
        assert_eq!(sent_at(0, 5), [0, 2, 1]);
        assert_eq!(sent_at(30, 5), [3]);
        assert_eq!(sent_at(31, 7), [5, 6]);
        assert_eq!(sent_at(60, 7), [4]);
        assert!(sent_at(99, 7).is_empty());
    }
}
