//! How long a leader's blocks have waited in vain to become final.

use std::time::Duration;
use tokio::time::Instant;

/// The term and final height at which blocks were first seen to wait, and when.
#[derive(Default)]
pub(crate) struct Stall(Option<((u64, u64), Instant)>);

impl Stall {
    /// Notes the ledger's heights. Returns for how long blocks have waited in this term without any becoming final.
    pub fn note(&mut self, term: u64, final_height: u64, newest_height: u64, now: Instant) -> Duration {
        let place = (term, final_height);
        let known = self.0.filter(|(known, _)| *known == place);
        self.0 = (newest_height > final_height).then(|| known.unwrap_or((place, now)));
        self.0
            .map_or(Duration::ZERO, |(_, since)| now.saturating_duration_since(since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_and_a_new_term_end_a_stall_and_an_idle_ledger_has_none() {
        let (mut stall, start) = (Stall::default(), Instant::now());
        let mut seconds = |term, heights: (u64, u64), at| {
            stall
                .note(term, heights.0, heights.1, start + Duration::from_secs(at))
                .as_secs()
        };
        assert_eq!([seconds(1, (5, 5), 0), seconds(1, (5, 5), 60)], [0, 0]);
        assert_eq!([seconds(1, (5, 6), 70), seconds(1, (5, 9), 77)], [0, 7]);
        assert_eq!([seconds(1, (6, 9), 80), seconds(1, (6, 9), 82)], [0, 2]);
        assert_eq!(seconds(2, (6, 9), 90), 0);
    }
}
