//! Exponential backoff for retry loops that never give up.

use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use std::time::Duration;

/// An endless, resettable sequence of pauses that double up to a limit.
///
/// It has no jitter, so the pauses are the same in every run.
#[derive(Debug)]
pub struct Backoff {
    builder: ExponentialBuilder,
    pauses: ExponentialBackoff,
}

impl Backoff {
    /// Creates a backoff whose pauses begin at `first` and never exceed `most`.
    pub fn new(first: Duration, most: Duration) -> Self {
        let builder = ExponentialBuilder::new()
            .with_min_delay(first)
            .with_max_delay(most)
            .without_max_times();
        Self {
            builder,
            pauses: builder.build(),
        }
    }

    /// Counts a failure, and returns the pause before the next attempt.
    pub fn fail(&mut self) -> Duration {
        // Without a limit on attempts the sequence does not end.
        self.pauses.next().unwrap_or_default()
    }

    /// Returns to the first pause, after a success.
    pub fn reset(&mut self) {
        self.pauses = self.builder.build();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_limit_and_start_again_after_a_reset() {
        let mut backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(5));
        let pauses = [(); 6].map(|()| backoff.fail());
        assert_eq!(pauses, [1, 2, 4, 5, 5, 5].map(Duration::from_secs));
        backoff.reset();
        assert_eq!(backoff.fail(), Duration::from_secs(1));
    }
}
