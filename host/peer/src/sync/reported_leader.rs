//! Finds the leader from the other peers' announcements.
//!
//! A peer that gets no Raft messages from the leader still needs to know who leads: to forward envelopes, and
//! to avoid a false alarm that nobody leads.

use super::Peers;
use e2l_transport::wire::Outlook;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::time::Instant;

/// A callback that returns the status that this peer announces now.
pub type OwnOutlook = Arc<dyn Fn() -> Outlook + Send + Sync>;

/// A leader that other peers report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReportedLeader {
    /// The leader's Raft id.
    pub raft_id: u64,
    /// The leader's term.
    pub term: u64,
    /// The actors whose peers report this leader, possibly including the leader's own actor.
    pub by: BTreeSet<String>,
}

/// Returns the leader that most of the other voters currently report.
pub fn reported_leader(peers: &Peers, now: Instant) -> Option<ReportedLeader> {
    let (config, me) = (peers.chain.config(), &peers.chain.me.member().actor);
    let others = config.voters().filter(|(actor, _)| actor.name != *me);
    most_reported(
        others.filter_map(|(actor, _)| Some((actor.name.clone(), peers.contacts.outlook(&actor.name, now)?))),
    )
}

/// Returns the leader that is reported most often. The newest term wins a tie.
fn most_reported(said: impl IntoIterator<Item = (String, Outlook)>) -> Option<ReportedLeader> {
    let mut named: BTreeMap<(u64, u64), BTreeSet<String>> = BTreeMap::new();
    for (actor, outlook) in said.into_iter().filter(|(_, outlook)| outlook.leader > 0) {
        let by = named.entry((outlook.term, outlook.leader)).or_default();
        by.insert(actor);
    }
    let most = named.into_iter().max_by_key(|((term, _), by)| (by.len(), *term));
    most.map(|((term, raft_id), by)| ReportedLeader { raft_id, term, by })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(actor: &str, term: u64, leader: u64) -> (String, Outlook) {
        let has_work = false;
        (
            actor.to_owned(),
            Outlook {
                has_work,
                term,
                leader,
                epoch: 0,
            },
        )
    }

    #[test]
    fn the_leader_is_whom_most_name() {
        assert_eq!(most_reported([]), None);
        assert_eq!(
            most_reported([said("a", 7, 0), said("b", 7, 0)]),
            None,
            "they hear none"
        );
        let named = most_reported([said("a", 7, 1), said("b", 7, 1), said("c", 99, 3)]).unwrap();
        assert_eq!((named.term, named.raft_id), (7, 1), "one liar is not most");
        assert_eq!(named.by, BTreeSet::from(["a".to_owned(), "b".to_owned()]));
        let named = most_reported([said("a", 7, 1), said("b", 8, 2)]).unwrap();
        assert_eq!((named.term, named.raft_id), (8, 2), "one has not heard it yet");
    }
}
