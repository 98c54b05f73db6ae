//! Which memberships of the Raft group governance has decided on.

use crate::application::{Electorate, NodeInfo};
use openraft::Membership;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most bytes of a node's description or a snapshot's id. The membership is stored with every block.
pub(crate) const MAX_TEXT: usize = 1024;

/// What may be said of a membership that somebody names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sanction {
    /// It leads to the voters that are decided on from this height on.
    Decided(u64),
    /// Nothing that is known here allows it.
    Unknown,
}

/// The electorates that are known, those of the genesis first.
pub(crate) struct Electorates(pub(crate) Arc<[Electorate]>);

impl Electorates {
    /// The electorates that blocks up to this height have decided on.
    pub(crate) fn decided_by(&self, height: u64) -> Self {
        Self(
            self.0
                .iter()
                .filter(|known| known.from <= height + 1)
                .cloned()
                .collect(),
        )
    }

    /// The electorate that a membership leads to. `None` unless governance has decided on it, at height `floor` or later, and it brings back
    /// no voters that the `previous` membership has left behind.
    pub(crate) fn sanction(
        &self,
        membership: &Membership<u64, NodeInfo>,
        previous: Option<&Membership<u64, NodeInfo>>,
        floor: u64,
    ) -> Option<u64> {
        let goes_back = previous.is_some_and(|previous| self.goes_back(membership, previous));
        match self.judge(membership, floor) {
            Sanction::Decided(from) if !goes_back => Some(from),
            _ => None,
        }
    }

    /// Judges a membership. Each of its sets of voters must be one that was decided on, and the last of them no older
    /// than the one from height `floor` on: a leader cannot bring back who was removed.
    pub(crate) fn judge(&self, membership: &Membership<u64, NodeInfo>, floor: u64) -> Sanction {
        let sets = membership.get_joint_config();
        let known = sets.iter().all(|ids| self.of(ids).is_some());
        let nodes = membership
            .nodes()
            .all(|(id, node)| self.has(*id) && node.actor.len() + node.address.len() <= MAX_TEXT);
        // openraft ends where a voter has no description.
        let described = sets.iter().flatten().all(|id| membership.get_node(id).is_some());
        let nodes = nodes && described;
        let target = sets.last().and_then(|ids| self.of(ids));
        match target.filter(|from| *from >= floor && known && nodes && sets.len() <= 2) {
            Some(from) => Sanction::Decided(from),
            None => Sanction::Unknown,
        }
    }

    /// Whether a membership needs a majority of voters that the `applied` one has left behind. They may be gone for good.
    pub(crate) fn goes_back(
        &self,
        membership: &Membership<u64, NodeInfo>,
        applied: &Membership<u64, NodeInfo>,
    ) -> bool {
        let oldest = applied
            .get_joint_config()
            .iter()
            .filter_map(|ids| self.of(ids))
            .min();
        membership
            .get_joint_config()
            .iter()
            .any(|ids| self.of(ids) < oldest)
    }

    /// Whether a majority has elected a leader, of those who vote from a height on or later. Those who voted before count too: the change may
    /// have got to this node alone.
    pub(crate) fn have_elected(&self, from: u64, leader: u64, supporters: &BTreeSet<u64>) -> bool {
        let agrees = |id: &&u64| **id == leader || supporters.contains(id);
        let is_majority =
            |known: &Electorate| 2 * known.voters.keys().filter(agrees).count() > known.voters.len();
        let newest_first = || self.0.iter().rev();
        let current = newest_first().find(|known| known.from <= from);
        let is_other = |known: &&Electorate| {
            known.from < from && current.is_some_and(|now| !now.voters.keys().eq(known.voters.keys()))
        };
        let later = newest_first().take_while(|known| known.from >= from);
        later.chain(newest_first().find(is_other)).any(is_majority)
    }

    /// From which height on these voted last.
    pub(crate) fn of(&self, ids: &BTreeSet<u64>) -> Option<u64> {
        let same = |known: &&Electorate| known.voters.keys().eq(ids.iter());
        self.0.iter().rev().find(same).map(|known| known.from)
    }

    /// Whether a node has ever voted.
    pub(crate) fn has(&self, id: u64) -> bool {
        self.0.iter().any(|known| known.voters.contains_key(&id))
    }

    /// Whether a node votes now.
    pub(crate) fn votes(&self, id: u64) -> bool {
        self.0.last().is_some_and(|known| known.voters.contains_key(&id))
    }

    /// Who founded the group.
    pub(crate) fn founders(&self) -> BTreeMap<u64, NodeInfo> {
        self.0
            .first()
            .map(|first| first.voters.clone())
            .unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{decode, encode};

    fn electorate(from: u64, ids: &[u64]) -> Electorate {
        Electorate {
            from,
            voters: ids.iter().map(|id| (*id, NodeInfo::default())).collect(),
        }
    }

    fn membership(sets: &[&[u64]], nodes: &[u64]) -> Membership<u64, NodeInfo> {
        let sets = sets.iter().map(|ids| ids.iter().copied().collect()).collect();
        let nodes: BTreeMap<u64, NodeInfo> = nodes.iter().map(|id| (*id, NodeInfo::default())).collect();
        Membership::new(sets, nodes)
    }

    #[test]
    fn a_membership_is_one_that_was_decided_on_and_no_older_than_the_last() {
        let known = Electorates([electorate(0, &[1, 2, 3]), electorate(20, &[1, 2, 3, 4])].into());
        let one = membership(&[&[1, 2, 3]], &[1, 2, 3]);
        let learner = membership(&[&[1, 2, 3]], &[1, 2, 3, 4]);
        let joint = membership(&[&[1, 2, 3], &[1, 2, 3, 4]], &[1, 2, 3, 4]);
        assert_eq!(known.judge(&one, 0), Sanction::Decided(0));
        assert_eq!(known.judge(&learner, 0), Sanction::Decided(0));
        assert_eq!(known.judge(&joint, 0), Sanction::Decided(20));
        assert_eq!(known.judge(&joint, 20), Sanction::Decided(20), "begun anew");
        assert_eq!(known.judge(&one, 20), Sanction::Unknown, "a step back");
        let alone = membership(&[&[1]], &[1, 2, 3]);
        assert_eq!(known.judge(&alone, 0), Sanction::Unknown);
        let through_alone = membership(&[&[1], &[1, 2, 3, 4]], &[1, 2, 3, 4]);
        assert_eq!(known.judge(&through_alone, 0), Sanction::Unknown);
        // `Membership::new` would add descriptions; what is received may lack them.
        let raw = (
            vec![BTreeSet::from([1_u64, 2, 3])],
            BTreeMap::<u64, NodeInfo>::new(),
        );
        let undescribed: Membership<u64, NodeInfo> = decode(&encode(&raw).unwrap()).unwrap();
        assert_eq!(known.judge(&undescribed, 0), Sanction::Unknown);
        let new = membership(&[&[1, 2, 3, 4]], &[1, 2, 3, 4]);
        assert!(known.goes_back(&joint, &new));
        assert!(
            !known.goes_back(&joint, &one)
                && !known.goes_back(&joint, &joint)
                && !known.goes_back(&new, &joint)
        );
        let again = Electorates(
            [
                electorate(0, &[1, 2, 3]),
                electorate(5, &[1, 2, 3, 4]),
                electorate(9, &[1, 2, 3]),
            ]
            .into(),
        );
        assert!(again.goes_back(&joint, &one), "4 has joined and left");
        let long = NodeInfo {
            actor: "a".to_owned(),
            address: "x".repeat(MAX_TEXT),
        };
        let fat = Membership::new(raw.0, BTreeMap::from([1, 2, 3].map(|id| (id, long.clone()))));
        assert_eq!(known.judge(&fat, 0), Sanction::Unknown);
        let stranger = membership(&[&[1, 2, 3]], &[1, 2, 3, 9]);
        assert_eq!(known.judge(&stranger, 0), Sanction::Unknown);
    }

    #[test]
    fn a_leader_has_a_majority_of_those_who_vote_or_voted_before() {
        let known = Electorates(
            [
                electorate(0, &[7, 8, 9]),
                electorate(5, &[1, 2, 3]),
                electorate(9, &[1, 2, 3, 4, 5]),
                // Something else changed.
                electorate(12, &[1, 2, 3, 4, 5]),
            ]
            .into(),
        );
        let elected = |from, leader, supporters: &[u64]| {
            known.have_elected(from, leader, &supporters.iter().copied().collect())
        };
        assert!(!elected(12, 1, &[]), "its own word");
        assert!(elected(12, 1, &[2, 5]) && !elected(12, 4, &[5]));
        assert!(elected(12, 1, &[2]), "by those who voted before");
        assert!(!elected(12, 7, &[8, 9]), "they have left long ago");
        assert!(elected(5, 7, &[8]) && elected(0, 4, &[5, 1]));
        assert!(!Electorates([].into()).have_elected(0, 1, &BTreeSet::new()));
    }

    #[test]
    fn who_votes_and_who_has_voted() {
        let known = Electorates([electorate(0, &[1, 2, 3]), electorate(9, &[1, 2])].into());
        assert!(known.votes(1) && !known.votes(3));
        assert!(known.has(3) && !known.has(4));
        assert_eq!(known.founders().len(), 3);
    }
}
