//! Snapshots, fetched blocks, and logs that contradict the leader's.

use super::{Follower, append, entry, log_id, proposal, start};
use crate::support::{MemoryLedger, eventually};
use e2l_consensus::conformance::{
    AppendEntriesResponse, Entry, EntryPayload, LogId, Pointer, SnapshotMessage, Vote, encode,
};
use e2l_consensus::{ConsensusError, HandleError, MessageKind, OrderedAt};
use std::sync::Arc;

/// A term in which node 3 is elected again.
const LATER_TERM: u64 = 9;

impl Follower {
    /// Node 1 appends these entries after the first proposal's successor, and commits them.
    async fn is_told(&self, entries: Vec<Entry>) {
        let last = entries.last().unwrap().log_id;
        self.append(&append(1, Some(log_id(1, 1, 3)), entries, Some(last)))
            .await
            .unwrap();
        eventually("they are applied", || async {
            self.node.reach().applied == last.index
        })
        .await;
    }

    async fn restart(&mut self) -> Result<(), ConsensusError> {
        self.node.shutdown().await;
        self.node = start(&self.log, &self.ledger).await?;
        Ok(())
    }

    /// The leader of a term sends a pointer to a height.
    async fn point(&self, term: u64, height: u64) -> Result<(), HandleError> {
        let message = SnapshotMessage {
            vote: Vote::new_committed(term, term),
            pointer: Pointer {
                height,
                header: [7; 32],
            },
        };
        let body = encode(&message).unwrap().into();
        self.node
            .handle(term, term, MessageKind::Snapshot, body)
            .await
            .map(drop)
    }

    /// Node 3 leads, and commits one proposal after this entry.
    pub(super) async fn goes_on_after(&self, previous: LogId, ledger: &[&str]) {
        let mut next = proposal(3, previous.index + 1, "next");
        next.log_id = log_id(LATER_TERM, 3, previous.index + 1);
        let mut request = append(3, Some(previous), vec![next.clone()], Some(next.log_id));
        request.vote = Vote::new_committed(LATER_TERM, 3);
        assert_eq!(
            self.append(&request).await.unwrap(),
            AppendEntriesResponse::Success
        );
        eventually("ordering goes on", || async { self.ledger.proposals() == ledger }).await;
    }
}

fn blanks() -> Vec<Entry> {
    (4..9).map(|index| entry(1, index, EntryPayload::Blank)).collect()
}

#[tokio::test]
async fn committed_entries_are_not_replaced() {
    let replacing = append(3, Some(log_id(1, 1, 3)), vec![proposal(3, 4, "next")], None);
    let passing_over = append(3, Some(log_id(3, 3, 4)), Vec::new(), None);
    for request in [replacing, passing_over] {
        let follower = Follower::new().await;
        follower.is_told(blanks()).await;
        let error = follower.append(&request).await.unwrap_err();
        assert!(matches!(error, HandleError::Diverged(4)), "{error}");
    }
}

#[tokio::test]
async fn a_pointer_does_not_move_what_is_committed_back() {
    let follower = Follower::new().await;
    follower.is_told(blanks()).await;
    let others = Arc::<MemoryLedger>::default();
    for (text, index, term) in [("first", 2, 1), ("second", 3, 1), ("third", 5, 3)] {
        others.import(
            text,
            OrderedAt {
                index,
                term,
                leader: term,
            },
        );
    }
    follower.ledger.knows(&[others, follower.ledger.clone()]);
    let error = follower.point(3, 3).await.unwrap_err();
    assert!(matches!(error, HandleError::Diverged(5)), "{error}");
}

#[tokio::test]
async fn a_pointer_to_a_block_of_an_earlier_term_than_the_committed_entries_is_ignored() {
    let follower = Follower::new().await;
    let committed = log_id(2, 2, 4);
    let blank = entry(2, 4, EntryPayload::Blank);
    follower
        .append(&append(2, Some(log_id(1, 1, 3)), vec![blank], Some(committed)))
        .await
        .unwrap();
    eventually("it is applied", || async { follower.node.reach().applied == 4 }).await;
    let (index, term, leader) = (20, 1, 1);
    follower
        .ledger
        .import("fetched", OrderedAt { index, term, leader });
    follower.point(3, 3).await.unwrap();
    let blank = entry(3, 5, EntryPayload::Blank);
    follower
        .append(&append(3, Some(committed), vec![blank], Some(log_id(3, 3, 5))))
        .await
        .unwrap();
    eventually("ordering goes on", || async {
        follower.node.reach().applied == 5
    })
    .await;
}

#[tokio::test]
async fn a_former_leaders_entries_are_not_judged() {
    let follower = Follower::new().await;
    let blank = entry(3, 4, EntryPayload::Blank);
    let commit = append(3, Some(log_id(1, 1, 3)), vec![blank.clone()], Some(blank.log_id));
    follower.append(&commit).await.unwrap();
    let late = append(1, Some(log_id(1, 1, 3)), vec![proposal(1, 4, "late")], None);
    let answer = follower.append(&late).await.unwrap();
    assert_eq!(answer, AppendEntriesResponse::HigherVote(commit.vote));
}

#[tokio::test]
async fn a_log_never_ends_in_a_later_term_than_the_vote() {
    let follower = Follower::new().await;
    follower.ledger.import(
        "fetched",
        OrderedAt {
            index: 9,
            term: 50,
            leader: 3,
        },
    );
    let error = follower.point(1, 2).await.unwrap_err();
    assert!(
        error.to_string().contains("after the sender's election"),
        "{error}"
    );
}

#[tokio::test]
async fn a_pointer_cuts_off_nothing_that_its_sender_has_sent() {
    let follower = Follower::new().await;
    let own = (4..9).map(|index| entry(3, index, EntryPayload::Blank)).collect();
    follower
        .append(&append(3, Some(log_id(1, 1, 3)), own, None))
        .await
        .unwrap();
    follower.ledger.import(
        "fetched",
        OrderedAt {
            index: 5,
            term: 2,
            leader: 2,
        },
    );
    let error = follower.point(3, 2).await.unwrap_err();
    assert!(matches!(error, HandleError::Cut { index: 5, .. }), "{error}");
}

#[tokio::test]
async fn pointers_of_one_sender_take_turns_and_hold_up_no_other_sender() {
    let follower = Follower::new().await;
    let pointers = (0..16).map(|_| follower.point(1, MemoryLedger::ENDLESS));
    let mut pointers = std::pin::pin!(futures::future::join_all(pointers));
    assert!(futures::poll!(&mut pointers).is_pending());
    let fetches = &follower.ledger.endless_fetches;
    assert_eq!(fetches.load(std::sync::atomic::Ordering::SeqCst), 1);
    follower.point(3, 1).await.unwrap();
}

#[tokio::test]
async fn unapplied_entries_are_bounded() {
    let follower = Follower::new().await;
    let mut answer = AppendEntriesResponse::Success;
    for first in (4..1100).step_by(250) {
        let blanks = (first..first + 250)
            .map(|index| entry(1, index, EntryPayload::Blank))
            .collect();
        answer = follower
            .append(&append(1, Some(log_id(1, 1, first - 1)), blanks, None))
            .await
            .unwrap();
    }
    // Entry 2 is applied.
    assert_eq!(
        answer,
        AppendEntriesResponse::PartialSuccess(Some(log_id(1, 1, 1026)))
    );
}

/// Node 3 has ordered a second block at this index, and the node has fetched it. Raft has not come to it.
fn fetch(follower: &Follower, index: u64) {
    let (term, leader) = (3, 3);
    follower
        .ledger
        .import("fetched", OrderedAt { index, term, leader });
}

#[tokio::test]
async fn a_pointer_to_a_block_that_was_fetched_before_is_installed() {
    let follower = Follower::new().await;
    fetch(&follower, 9);
    follower.point(3, 2).await.unwrap();
    follower
        .goes_on_after(log_id(3, 3, 9), &["first", "fetched", "next"])
        .await;
}

#[tokio::test]
async fn a_node_starts_with_the_entries_above_its_newest_block() {
    let mut follower = Follower::new().await;
    follower.restart().await.unwrap();
    follower
        .goes_on_after(log_id(1, 1, 3), &["first", "second", "next"])
        .await;
}

#[tokio::test]
async fn a_node_whose_ledger_is_ahead_of_its_log_starts_after_its_newest_block() {
    let mut follower = Follower::new().await;
    fetch(&follower, 9);
    follower.restart().await.unwrap();
    let reach = follower.node.reach();
    assert_eq!((reach.term, reach.last, reach.applied), (3, 9, 9));
    follower
        .goes_on_after(log_id(3, 3, 9), &["first", "fetched", "next"])
        .await;
}

#[tokio::test]
async fn a_log_with_another_entry_at_the_newest_blocks_index_is_dropped_at_a_start() {
    let mut follower = Follower::new().await;
    let longer_log = append(1, Some(log_id(1, 1, 3)), blanks(), None);
    follower.append(&longer_log).await.unwrap();
    fetch(&follower, 4);
    follower.restart().await.unwrap();
    follower
        .goes_on_after(log_id(3, 3, 4), &["first", "fetched", "next"])
        .await;
}

#[tokio::test]
async fn a_node_whose_ledger_ends_below_the_start_of_its_log_does_not_start() {
    let mut follower = Follower::new().await;
    let go_back = follower.ledger.savepoint();
    fetch(&follower, 9);
    follower.restart().await.unwrap();
    go_back();
    let error = follower.restart().await.unwrap_err();
    assert!(error.to_string().contains("below the start"), "{error}");
    assert_eq!(follower.log.purged_index(), Some(9));
}
