//! Leaders whose entries this node has refused. It does not hear them any more in that term, so that another is elected.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// How long a leader is not heard whose proposal may be acceptable later. If nobody has taken its place by then, the others
/// follow it, and this node must not stay behind for ever.
const WHILE: Duration = Duration::from_secs(10);

/// In which term, and for how long, a leader is not heard.
struct Refused {
    term: u64,
    /// `None` for as long as its term lasts.
    until: Option<Instant>,
}

/// By node. Only voters of the configuration are noted, so it is bounded.
#[derive(Default)]
pub(crate) struct RefusedLeaders(Mutex<BTreeMap<u64, Refused>>);

impl RefusedLeaders {
    /// Refuses to hear a leader for the rest of its term, or only `for_now`.
    pub fn refuse(&self, leader: u64, term: u64, for_now: bool, now: Instant) {
        let until = for_now.then(|| now + WHILE);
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
        let later = now + WHILE;
        assert!(refused.refuses(1, 7, later) && !refused.refuses(2, 7, later));
    }
}
