//! Rate-limits *decisions* (approvals and rejections of governance proposals) that exceed an actor's quota.
//!
//! A thief with an admin key can use up the actor's quota and its reserve, but the actor must still be able
//! to decide. Execution accepts one quota's worth more than peers usually admit. A peer admits decisions from
//! that margin slowly, and separately for each key, so the thief cannot use the margin up.

use e2l_ledger::Digest;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// Each key may submit one decision per interval. In this time, even the smallest quota refills enough for
/// several decisions.
const INTERVAL: Duration = Duration::from_secs(10);

/// The digest and the time of each key's decision within the last [`INTERVAL`].
#[derive(Default)]
pub struct DecisionLimit(Mutex<HashMap<Digest, (Digest, Instant)>>);

impl DecisionLimit {
    /// Returns whether `key` may submit `request` now. The same request may be repeated.
    pub fn admits(&self, key: Digest, request: Digest, now: Instant) -> bool {
        let mut recent = self.0.lock();
        recent.retain(|_, (_, at)| now.duration_since(*at) < INTERVAL);
        recent.entry(key).or_insert((request, now)).0 == request
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_gets_one_decision_in_an_interval() {
        let [thief, owner, first, second] = [1, 2, 3, 4].map(|byte| Digest([byte; 32]));
        let (pace, now) = (DecisionLimit::default(), Instant::now());
        assert!(pace.admits(thief, first, now));
        assert!(!pace.admits(thief, second, now));
        assert!(pace.admits(thief, first, now));
        assert!(pace.admits(owner, second, now));
        assert!(pace.admits(thief, second, now + INTERVAL));
    }
}
