//! Tracks leaders whose entries this node has refused. Their further messages in that term are refused too,
//! so that another leader is elected.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// How long a leader is refused if its block proposal may become acceptable. If no new leader is elected in
/// this time, the other nodes evidently follow the refused leader, and this node must catch up.
const REFUSAL_PERIOD: Duration = Duration::from_secs(10);

/// The term in which a leader is refused, and until when.
struct Refused {
    term: u64,
    /// `None` if the leader is refused for the rest of its term.
    until: Option<Instant>,
}

/// The refused leaders by node id. Only voters are recorded, so the map is bounded.
#[derive(Default)]
pub(crate) struct RefusedLeaders(Mutex<BTreeMap<u64, Refused>>);

impl RefusedLeaders {
    /// Refuses a leader's messages for the rest of its term. If `for_now` is set, refuses them only for a few
    /// seconds.
    pub fn refuse(&self, leader: u64, term: u64, for_now: bool, now: Instant) {
        let until = for_now.then(|| now + REFUSAL_PERIOD);
        self.0.lock().insert(leader, Refused { term, until });
    }

    /// Whether a leader is refused in this term.
    pub fn refuses(&self, leader: u64, term: u64, now: Instant) -> bool {
        let refused = self.0.lock();
        let refused = refused.get(&leader).filter(|refused| refused.term == term);
        refused.is_some_and(|refused| refused.until.is_none_or(|until| now < until))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_is_not_heard_in_that_term_or_for_a_while() {
        let (refused, now) = (RefusedLeaders::default(), Instant::now());
        refused.refuse(1, 7, false, now);
        refused.refuse(2, 7, true, now);
        assert!(refused.refuses(1, 7, now) && refused.refuses(2, 7, now));
        assert!(!refused.refuses(1, 8, now) && !refused.refuses(3, 7, now));
        let later = now + REFUSAL_PERIOD;
        assert!(refused.refuses(1, 7, later) && !refused.refuses(2, 7, later));
    }
}
