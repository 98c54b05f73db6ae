//! Leaders whose entries this node has refused. It does not hear them any more in that term, so that another is elected.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long a leader is not heard whose proposal may be acceptable later. If nobody has taken its place by then, the others
/// follow it, and this node must not stay behind for ever.
const WHILE: Duration = Duration::from_secs(10);

/// Why, and since when, a leader is not heard.
struct Refused {
    term: u64,
    /// `None` for as long as its term lasts.
    until: Option<Instant>,
    since: Instant,
    /// When it last sent something in that term.
    heard: Instant,
}

/// By node. Only voters of the configuration are noted, so it is bounded.
#[derive(Default)]
pub(crate) struct RefusedLeaders(Mutex<BTreeMap<u64, Refused>>);

impl RefusedLeaders {
    /// Refuses to hear a leader for the rest of its term, or only `for_now`.
    pub fn refuse(&self, leader: u64, term: u64, for_now: bool, now: Instant) {
        let until = for_now.then(|| now + WHILE);
        self.0.lock().insert(
            leader,
            Refused {
                term,
                until,
                since: now,
                heard: now,
            },
        );
    }

    /// Notes that a leader sends something in this term. Returns whether it is refused.
    pub fn refuses(&self, leader: u64, term: u64, now: Instant) -> bool {
        let mut refused = self.0.lock();
        let Some(refused) = refused.get_mut(&leader).filter(|refused| refused.term == term) else {
            return false;
        };
        refused.heard = now;
        refused.until.is_none_or(|until| now < until)
    }

    /// Whether a leader that is refused for its whole term has gone on for at least `time` since, and still does. Leaders of terms before
    /// `own_term` do not count.
    pub fn is_any_in_office(&self, own_term: u64, time: Duration, now: Instant) -> bool {
        let refused = self.0.lock();
        let mut for_good = refused
            .values()
            .filter(|one| one.until.is_none() && one.term >= own_term);
        for_good.any(|one| one.heard >= one.since + time && now < one.heard + WHILE)
    }

    /// Hears every leader again. What they send is judged anew.
    pub fn clear(&self) {
        self.0.lock().clear();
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

    #[test]
    fn a_refused_leader_is_in_office_while_it_goes_on_sending() {
        let (refused, start) = (RefusedLeaders::default(), Instant::now());
        let at = |second| start + Duration::from_secs(second);
        let is_in_office = |second| refused.is_any_in_office(7, Duration::from_secs(15), at(second));
        refused.refuse(1, 7, false, at(0));
        refused.refuse(2, 8, true, at(0));
        refused.refuses(2, 8, at(20));
        assert!(!is_in_office(20), "one is silent, and the other is heard again");
        refused.refuses(1, 7, at(20));
        assert_eq!([is_in_office(21), is_in_office(40)], [true, false]);
        assert!(
            !refused.is_any_in_office(8, Duration::ZERO, at(21)),
            "it was replaced"
        );
    }
}
