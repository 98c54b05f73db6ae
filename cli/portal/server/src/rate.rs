//! Limits how often each link is used, by the generic cell rate algorithm.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// A link may make one request in each interval, and save up to a burst of them.
const INTERVAL: Duration = Duration::from_secs(1);
const BURST: u32 = 60;

/// For each link, when it has its whole burst again.
#[derive(Default)]
pub struct Rates(Mutex<HashMap<String, Instant>>);

impl Rates {
    /// Counts a request, unless the link has none left.
    pub fn admit(&self, link: &str, now: Instant) -> bool {
        let mut links = self.0.lock();
        links.retain(|_, rested| *rested > now);
        let rested = links.entry(link.to_owned()).or_insert(now);
        let is_admitted = *rested + INTERVAL <= now + BURST * INTERVAL;
        *rested += INTERVAL * u32::from(is_admitted);
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_gets_its_burst_and_then_its_rate() {
        let (rates, now) = (Rates::default(), Instant::now());
        let admitted = |link, now| (0..100).filter(|_| rates.admit(link, now)).count();
        assert_eq!([admitted("a", now), admitted("b", now)], [60, 60]);
        assert_eq!(
            [
                admitted("a", now + 3 * INTERVAL),
                admitted("a", now + 900 * INTERVAL)
            ],
            [3, 60]
        );
    }
}
