//! Whom a leader believes that its lead has ended. One node that names a later vote must not depose a leader whom a majority follows: a liar
//! would do that again and again.

use openraft::Vote;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// How long a node is not believed that a majority contradicts. An honest one can have voted for a candidate that did not win, and takes part
/// again only after another election. The time does not grow with each election: a liar can make an honest node vote later, too.
const DOUBT: Duration = Duration::from_secs(10);

/// What a node has answered.
#[derive(Default)]
struct Follower {
    /// When it last followed, and by which vote.
    followed: Option<(Vote<u64>, Instant)>,
    /// This node's own vote, and the time when the follower first answered it with a later vote.
    dissents: Option<(Vote<u64>, Instant)>,
    /// Since when it takes none of the entries that it is sent, and by which vote they are sent.
    refuses: Option<(Vote<u64>, Instant)>,
    /// Since when it takes no message at all, not even a heartbeat, and by which vote they are sent.
    shuns: Option<(Vote<u64>, Instant)>,
}

impl Follower {
    fn has_followed(&self, vote: &Vote<u64>, within: Duration, now: Instant) -> bool {
        self.followed
            .is_some_and(|(by, when)| by == *vote && now.saturating_duration_since(when) <= within)
    }
}

/// What all others have answered to this node as their leader.
pub(crate) struct Followers {
    node_id: u64,
    /// How long an answer counts.
    lease: Duration,
    nodes: Mutex<BTreeMap<u64, Follower>>,
}

impl Followers {
    /// Nobody has answered yet.
    pub fn new(node_id: u64, lease: Duration) -> Self {
        Self {
            node_id,
            lease,
            nodes: Mutex::default(),
        }
    }

    /// A node follows this one by this vote.
    pub fn follows(&self, node: u64, vote: &Vote<u64>, now: Instant) {
        let mut nodes = self.nodes.lock();
        let follower = nodes.entry(node).or_default();
        follower.followed = Some((*vote, now));
        follower.dissents = None;
        follower.shuns = None;
    }

    /// Notes whether a node has refused the entries that it was sent by this vote.
    pub fn refuses(&self, node: u64, vote: &Vote<u64>, has_refused: bool, now: Instant) {
        let mut nodes = self.nodes.lock();
        let refuses = &mut nodes.entry(node).or_default().refuses;
        *refuses = has_refused.then(|| refuses.filter(|(by, _)| by == vote).unwrap_or((*vote, now)));
    }

    /// Notes that a node has refused a message of any kind that was sent by this vote.
    pub fn has_refused(&self, node: u64, vote: &Vote<u64>, now: Instant) {
        let mut nodes = self.nodes.lock();
        let shuns = &mut nodes.entry(node).or_default().shuns;
        *shuns = shuns.filter(|(by, _)| by == vote).or(Some((*vote, now)));
    }

    /// Whether some node has refused this vote's messages for at least `time`, and taken none.
    pub fn is_shunned(&self, vote: &Vote<u64>, time: Duration, now: Instant) -> bool {
        let nodes = self.nodes.lock();
        let mut shunning = nodes.values().filter_map(|node| node.shuns);
        shunning.any(|(by, since)| by == *vote && now.saturating_duration_since(since) >= time)
    }

    /// Whether a node has followed this vote `within` that time.
    pub fn has_followed(&self, node: u64, vote: &Vote<u64>, within: Duration, now: Instant) -> bool {
        let nodes = self.nodes.lock();
        nodes
            .get(&node)
            .is_some_and(|node| node.has_followed(vote, within, now))
    }

    /// The longest time for which a node has refused all entries that it was sent by this vote.
    pub fn refused_for(&self, vote: &Vote<u64>, now: Instant) -> Duration {
        let nodes = self.nodes.lock();
        let since = nodes
            .values()
            .filter_map(|follower| follower.refuses)
            .filter(|(by, _)| by == vote);
        since
            .map(|(_, since)| now.saturating_duration_since(since))
            .max()
            .unwrap_or_default()
    }

    /// Whether a majority of the `voters`, this node included, has followed this vote `within` that time.
    pub fn are_majority(
        &self,
        vote: &Vote<u64>,
        voters: &BTreeSet<u64>,
        within: Duration,
        now: Instant,
    ) -> bool {
        let nodes = self.nodes.lock();
        let follows = |id: &&u64| {
            **id == self.node_id
                || nodes
                    .get(id)
                    .is_some_and(|node| node.has_followed(vote, within, now))
        };
        2 * voters.iter().filter(follows).count() > voters.len()
    }

    /// Whether a node is believed that it has voted later than this vote, by which this node leads. `voters` are all that vote now.
    pub fn believes(&self, node: u64, vote: &Vote<u64>, voters: &BTreeSet<u64>, now: Instant) -> bool {
        let mut nodes = self.nodes.lock();
        let others = nodes
            .iter()
            .filter(|(id, follower)| **id != node && follower.has_followed(vote, self.lease, now));
        let follow: BTreeSet<u64> = others.map(|(id, _)| *id).chain([self.node_id]).collect();
        if 2 * voters.intersection(&follow).count() <= voters.len() {
            return true;
        }
        let dissents = &mut nodes.entry(node).or_default().dissents;
        let (_, since) = *dissents.insert(dissents.filter(|(by, _)| by == vote).unwrap_or((*vote, now)));
        now.saturating_duration_since(since) >= DOUBT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_millis(500);

    #[test]
    fn a_node_shuns_a_leader_from_its_first_refusal_until_it_follows() {
        let (vote, followers) = (Vote::new_committed(3, 1), Followers::new(1, LEASE));
        let start = Instant::now();
        let at = |second| start + Duration::from_secs(second);
        let is_shunned = |second| followers.is_shunned(&vote, Duration::from_secs(10), at(second));
        followers.has_refused(2, &Vote::new_committed(2, 1), at(0));
        followers.has_refused(2, &vote, at(20));
        followers.has_refused(2, &vote, at(25));
        assert_eq!([is_shunned(29), is_shunned(30)], [false, true]);
        followers.follows(2, &vote, at(31));
        assert!(!is_shunned(60));
    }

    #[test]
    fn one_node_deposes_no_leader_whom_a_majority_follows() {
        let (vote, voters) = (Vote::new_committed(3, 1), BTreeSet::from([1, 2, 3]));
        let followers = Followers::new(1, LEASE);
        let start = Instant::now();
        assert!(
            followers.believes(3, &vote, &voters, start),
            "nobody else follows"
        );
        // Node 2 follows all the time, and node 3 dissents all the time.
        let is_believed = |vote: &Vote<u64>, second: u64| {
            let now = start + Duration::from_secs(second);
            followers.follows(2, vote, now);
            followers.believes(3, vote, &voters, now)
        };
        let earlier = Vote::new_committed(1, 1);
        assert_eq!(
            [0, 9, 10, 11].map(|at| is_believed(&earlier, at)),
            [false, false, true, true]
        );
        let again = [12, 21, 22].map(|at| is_believed(&vote, at));
        assert_eq!(again, [false, false, true], "each lead has the same wait");
        let later = start + Duration::from_secs(60);
        followers.follows(3, &vote, later);
        assert!(followers.believes(3, &vote, &voters, later), "node 2 is silent");
        followers.follows(2, &Vote::new_committed(2, 1), later);
        assert!(
            followers.believes(3, &vote, &voters, later),
            "it followed an earlier lead"
        );
    }
}
