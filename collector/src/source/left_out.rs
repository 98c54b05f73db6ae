//! Fingerprints of events that are deliberately not recorded.

use crate::recent::Fingerprint;
use std::collections::VecDeque;

/// The size of Docker's backlog. Older events cannot be delivered again.
const MOST: usize = 256;

/// Fingerprints of recent events that were dropped or filtered out, and must stay unrecorded.
///
/// If a restarted collector took them from the container engine's backlog, they would be out of order: a
/// container could start after it has died.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LeftOut(VecDeque<Fingerprint>);

impl LeftOut {
    /// Creates a set with at most one fingerprint.
    pub fn of(print: Option<Fingerprint>) -> Self {
        Self(print.into_iter().collect())
    }

    /// Adds a fingerprint, evicting the oldest if the set is full.
    pub fn add(&mut self, print: Fingerprint) {
        if self.0.len() == MOST {
            self.0.pop_front();
        }
        self.0.push_back(print);
    }
}

impl IntoIterator for LeftOut {
    type Item = Fingerprint;
    type IntoIter = std::collections::vec_deque::IntoIter<Fingerprint>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}
