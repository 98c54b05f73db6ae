//! Exponential backoff.

use std::time::Duration;

/// A pause that doubles from `first` to `most`.
#[derive(Debug, Clone)]
pub struct Backoff {
    first: Duration,
    most: Duration,
    next: Duration,
}

impl Backoff {
    /// Begins at `first`.
    pub fn new(first: Duration, most: Duration) -> Self {
        Self {
            first,
            most,
            next: first,
        }
    }

    /// Counts a failure, and returns the pause before the next attempt.
    pub fn fail(&mut self) -> Duration {
        let now = self.next;
        self.next = (now * 2).min(self.most);
        now
    }

    /// Begins at `first` again, after a success.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}
