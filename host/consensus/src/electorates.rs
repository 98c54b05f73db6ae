//! Who has voted at which heights, as governance has decided.

use crate::application::Electorate;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The electorates that are known, those of the genesis first.
pub(crate) struct Electorates(pub(crate) Arc<[Electorate]>);

impl Electorates {
    /// Whether a majority has elected a leader, of those who vote from a height on or later. Those who voted before count too: the change may
    /// have got to this node alone.
    pub(crate) fn have_elected(&self, from: u64, leader: u64, supporters: &BTreeSet<u64>) -> bool {
        let agrees = |id: &&u64| **id == leader || supporters.contains(id);
        // Half of four or more is a majority once one of them has left, and this node may not know of that yet.
        let is_majority = |known: &Electorate| {
            let votes = known.voters.iter().filter(agrees).count();
            2 * votes > known.voters.len() || (votes > 1 && 2 * votes == known.voters.len())
        };
        let newest_first = || self.0.iter().rev();
        let current = newest_first().find(|known| known.from <= from);
        let is_other =
            |known: &&Electorate| known.from < from && current.is_some_and(|now| now.voters != known.voters);
        let later = newest_first().take_while(|known| known.from >= from);
        later.chain(newest_first().find(is_other)).any(is_majority)
    }

    /// From which height on these voted last.
    pub(crate) fn of(&self, ids: &BTreeSet<u64>) -> Option<u64> {
        let same = |known: &&Electorate| known.voters == *ids;
        self.0.iter().rev().find(same).map(|known| known.from)
    }

    /// Whether a node votes now.
    pub(crate) fn votes(&self, id: u64) -> bool {
        self.0.last().is_some_and(|known| known.voters.contains(&id))
    }

    /// The node that may start the first election at once: the lowest id of the genesis.
    pub(crate) fn founder(&self) -> Option<u64> {
        self.0.first()?.voters.first().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn electorate(from: u64, ids: &[u64]) -> Electorate {
        Electorate {
            from,
            voters: ids.iter().copied().collect(),
        }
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
    fn half_of_the_voters_may_be_a_majority_of_those_who_stay() {
        let elected = |voters: &[u64], supporters: &[u64]| {
            Electorates([electorate(0, voters)].into()).have_elected(
                0,
                1,
                &supporters.iter().copied().collect(),
            )
        };
        assert!(elected(&[1, 2, 3, 4], &[2]));
        assert!(!elected(&[1, 2, 3, 4], &[]) && !elected(&[1, 2], &[]));
    }

    #[test]
    fn who_votes_and_who_founds() {
        let known = Electorates([electorate(0, &[1, 2, 3]), electorate(9, &[1, 2])].into());
        assert!(known.votes(1) && !known.votes(3));
        assert_eq!(known.founder(), Some(1));
    }
}
