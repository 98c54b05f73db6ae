//! How far this node has gone, as it has told others: what it must still know after a restart.

use openraft::{LogId, Vote};
use parking_lot::Mutex;

/// How far a node is in Raft. A later vote counts more than a longer log, since its leader may have replaced entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Place {
    /// The log's generation. It counts most: a node that has recovered may be in a lower term than its lost log was.
    pub generation: u64,
    /// The latest term in which the node has voted, stood for election, led or followed.
    pub term: u64,
    /// Raft id of the node that it has voted for or followed in that term. Of two in one term the higher id counts as the later.
    pub leader: u64,
    /// The last entry of that leader's own that it has confirmed; 0 if it has confirmed none. Raft counts entries of earlier terms as
    /// committed only with one of these, and until then the leader may have them replaced.
    pub entry: u64,
}

/// The farthest [`Place`] that this node has told anyone since it was started. Nothing is told before it is on disk.
#[derive(Debug, Default)]
pub struct Reached(Mutex<Place>);

impl Reached {
    /// The node is about to tell that it votes for this leader, or follows it and has its log up to an entry.
    pub(crate) fn note(&self, vote: &Vote<u64>, reaches: Option<LogId<u64>>) {
        let own = reaches.filter(|last| last.leader_id == vote.leader_id);
        let mut reached = self.0.lock();
        let place = Place {
            generation: reached.generation,
            term: vote.leader_id.term,
            leader: vote.leader_id.node_id,
            entry: own.map_or(0, |last| last.index),
        };
        *reached = place.max(*reached);
    }

    /// The log has this generation on disk.
    pub(crate) fn note_generation(&self, generation: u64) {
        self.0.lock().generation = generation;
    }

    /// The farthest.
    pub fn get(&self) -> Place {
        *self.0.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::CommittedLeaderId;

    #[test]
    fn a_later_vote_is_farther_whatever_the_log_holds() {
        let reached = Reached::default();
        for ((term, leader), last, farthest) in [
            ((3, 1), Some((3, 10)), (3, 1, 10)),
            ((3, 1), Some((3, 8)), (3, 1, 10)),
            ((3, 2), None, (3, 2, 0)),
            // Entries of earlier terms may still be replaced.
            ((4, 1), Some((3, 11)), (4, 1, 0)),
            ((3, 1), Some((3, 12)), (4, 1, 0)),
        ] {
            let last = last.map(|(term, index)| LogId::new(CommittedLeaderId::new(term, leader), index));
            reached.note(&Vote::new(term, leader), last);
            let (term, leader, entry) = farthest;
            assert_eq!(
                reached.get(),
                Place {
                    generation: 0,
                    term,
                    leader,
                    entry
                }
            );
        }
    }
}
