//! Three nodes with real logs: order survives crashes, long absence, and a leader that proposes nonsense.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use crate::support;

use bytes::Bytes;
use e2l_consensus::conformance::{AppendEntriesResponse, LeaderId, LogId, Vote, VoteRequest, encode};
use e2l_consensus::{MessageKind, OrderedAt, RaftNode, RaftOptions};
use e2l_store::RaftLog;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use support::{Group, MemoryLedger, Wires};

async fn propose_all(group: &Group, range: std::ops::Range<usize>) {
    for number in range {
        group.propose(&format!("proposal {number}")).await;
    }
}

/// A proposal may be there twice when its leader was lost in between: openraft does not de-duplicate.
fn is_in_order(proposals: &[Bytes]) -> bool {
    let numbers: Vec<usize> = proposals
        .iter()
        .map(|bytes| std::str::from_utf8(bytes).unwrap()[9..].parse().unwrap())
        .collect();
    numbers.is_sorted()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn order_survives_the_loss_of_the_leader() {
    let mut group = Group::found().await;
    propose_all(&group, 0..10).await;
    let before = group.agreed(10).await;

    let leader = group.leader().await;
    group.stop(leader).await;
    propose_all(&group, 10..20).await;
    let count = group.ledger(group.leader().await).proposals().len();
    let without = group.agreed(count).await;
    assert_eq!(without[..10], before);
    assert!(is_in_order(&without), "{without:?}");

    group.start(leader).await;
    assert_eq!(group.agreed(count).await, without);
    propose_all(&group, 20..21).await;
    let last = group.ledger(group.leader().await).proposals();
    assert_eq!(group.agreed(last.len()).await.last().unwrap(), "proposal 20");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_does_not_send_large_executed_entries_again() {
    let mut group = Group::found().await;
    let large = "x".repeat(1 << 20);
    for _ in 0..8 {
        group.propose(&large).await;
    }
    let leader = group.leader().await;
    group.agreed(group.ledger(leader).proposals().len()).await;
    group.stop(leader).await;
    group.wires.carried.store(0, Ordering::SeqCst);
    group.propose("small").await;
    let carried = group.wires.carried.load(Ordering::SeqCst);
    assert!(carried < large.len(), "{carried} bytes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_stop_and_nothing_is_lost() {
    let mut group = Group::found().await;
    propose_all(&group, 0..30).await;
    let before = group.agreed(30).await;
    for id in group.ids() {
        group.stop(id).await;
    }
    for id in [1, 2, 3] {
        group.start(id).await;
    }
    propose_all(&group, 30..31).await;
    let after = group.agreed(31).await;
    assert_eq!(after[..30], before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_was_away_longer_than_the_log_reaches_comes_back_through_a_pointer() {
    let mut group = Group::found().await;
    propose_all(&group, 0..3).await;
    group.agreed(3).await;
    let leader = group.leader().await;
    let away = group.ids().into_iter().find(|id| *id != leader).unwrap();
    // openraft postpones a purge while it is sending those entries, so one absence may not be enough.
    let mut next = 3;
    while group.ledger(away).fetches.load(Ordering::SeqCst) == 0 {
        assert!(next < 500, "the log still held everything: no pointer was needed");
        group.stop(away).await;
        propose_all(&group, next..next + 117).await;
        next += 117;
        group.start(away).await;
        group.agreed(next).await;
    }
    // It takes part again: with it and without another one there is a majority.
    let other = group.ids().into_iter().find(|id| *id != away).unwrap();
    group.stop(other).await;
    propose_all(&group, next..next + 20).await;
    let count = group.ledger(group.leader().await).proposals().len();
    assert!(is_in_order(&group.agreed(count).await));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_proposal_is_refused_is_replaced() {
    let group = Group::found().await;
    propose_all(&group, 0..5).await;
    group.agreed(5).await;
    let bad = group.leader().await;
    group.propose_at(bad, "bad idea");
    support::eventually("another node leads", || async { group.leader().await != bad }).await;
    propose_all(&group, 5..10).await;
    let count = group.ledger(group.leader().await).proposals().len();
    let all = group.agreed(count).await;
    assert!(is_in_order(&all), "what was refused is on a ledger: {all:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_is_elected_and_keeps_the_lead_on_slow_lines_however_long_a_proposal_takes() {
    let mut group = Group::found().await;
    propose_all(&group, 0..1).await;
    group.agreed(1).await;
    // 10 Mbit/s, and 200 ms from a question to its answer.
    group.wires.slow_down(Duration::from_millis(100), 1_250_000);
    group.stop(group.leader().await).await;
    let leader = group.leader().await;
    let term = group.node(leader).leadership().borrow().term;
    // Two seconds: twice as long as a follower waits for a leader that is silent.
    group.propose(&"large ".repeat(400_000)).await;
    let both = group.agreed(2).await;
    assert_eq!(both[1].len(), 2_400_000);
    let now = group.node(leader).leadership().borrow().clone();
    assert!(now.is_leader() && now.term == term, "{now:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_large_proposal_reaches_followers_that_share_the_slowest_line() {
    let group = Group::found().await;
    propose_all(&group, 0..1).await;
    group.agreed(1).await;
    // Each of the two followers gets half of 32 KiB a second.
    group.wires.slow_down(Duration::ZERO, 16 << 10);
    let large = "large ".repeat(35_000);
    tokio::time::timeout(Duration::from_secs(60), group.propose(&large))
        .await
        .unwrap();
    assert_eq!(group.agreed(2).await[1], large);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_leader_is_elected_where_a_round_trip_takes_more_than_a_second() {
    let mut group = Group::found().await;
    propose_all(&group, 0..1).await;
    group.agreed(1).await;
    let first = group.leader().await;
    group.wires.slow_down(Duration::from_millis(750), 1_250_000);
    group.stop(first).await;
    let leaders = || {
        let leads = |id: &u64| group.node(*id).leadership().borrow().is_leader();
        Vec::from_iter(group.ids().into_iter().filter(leads))
    };
    support::eventually("one node leads", || async { leaders().len() == 1 }).await;
    let leader = leaders()[0];
    // Each proposal takes at least one round trip, and fails if the lead ends meanwhile.
    for _ in 0..4 {
        let proposed = group.node(leader).propose(Bytes::from_static(b"far away"));
        proposed.await.unwrap();
    }
    group.agreed(5).await;
    assert_eq!(leaders(), [leader]);
}

#[tokio::test]
#[ignore = "long"]
async fn the_only_voter_keeps_its_term_although_nobody_answers_it() {
    let directory = tempfile::tempdir().unwrap();
    let (options, log) = (
        RaftOptions::new(1, [1].into()),
        RaftLog::open(directory.path()).unwrap(),
    );
    let (ledger, wires) = (Arc::<MemoryLedger>::default(), Arc::<Wires>::default());
    let node = RaftNode::start(options, log, ledger, wires.end(1)).await.unwrap();
    let term = node
        .leadership()
        .wait_for(|now| now.is_leader())
        .await
        .unwrap()
        .term;
    // Longer than a leader waits for a majority.
    tokio::time::sleep(Duration::from_secs(7)).await;
    node.propose("late".into()).await.unwrap();
    assert_eq!(node.reach().term, term);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_alone_does_not_hear_the_leader_ends_no_lead() {
    let group = Group::found().await;
    let leader = group.leader().await;
    let term = group.node(leader).leadership().borrow().term;
    let alone = group.ids().into_iter().find(|id| *id != leader).unwrap();
    group.wires.cut((leader, alone), true);
    support::eventually("it knows no leader", || async {
        group.node(alone).leadership().borrow().leader.is_none()
    })
    .await;
    // The others go on.
    propose_all(&group, 0..5).await;
    group.wires.cut((leader, alone), false);
    group.agreed(5).await;
    let now = group.node(leader).leadership().borrow().clone();
    assert!(now.is_leader() && now.term == term, "{now:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_the_others_do_not_reach_gives_up_the_lead_and_does_not_get_it_again() {
    let mut group = Group::found().await;
    propose_all(&group, 0..1).await;
    let unreached = group.leader().await;
    group.node(unreached).reached(false).await;
    support::eventually("another leads", || async { group.leader().await != unreached }).await;
    propose_all(&group, 1..2).await;
    group.agreed(2).await;
    // Of the two that are left only one may lead.
    let second = group.leader().await;
    group.stop(second).await;
    assert_ne!(group.leader().await, unreached);
    propose_all(&group, 2..3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_follower_that_answers_with_lies_ends_no_ordering() {
    let group = Group::found().await;
    propose_all(&group, 0..1).await;
    group.agreed(1).await;
    let leader = group.leader().await;
    let liar = group.ids().into_iter().find(|id| *id != leader).unwrap();
    let term = group.node(leader).leadership().borrow().term;
    let far = LogId::new(
        LeaderId {
            term,
            node_id: leader,
        },
        u64::MAX,
    );
    let lies: [AppendEntriesResponse; 4] = [
        AppendEntriesResponse::HigherVote(Vote::new(u64::MAX, liar)),
        AppendEntriesResponse::HigherVote(Vote::new(0, liar)),
        AppendEntriesResponse::PartialSuccess(Some(far)),
        AppendEntriesResponse::PartialSuccess(None),
    ];
    for (number, lie) in lies.iter().enumerate() {
        group.wires.lie(liar, Some(encode(lie).unwrap().into()));
        propose_all(&group, number + 1..number + 2).await;
        support::eventually("it has lied", || async { group.wires.lied(liar) > 5 }).await;
    }
    // The others have gone on under the same leader, and whoever is honest again follows.
    group.wires.lie(liar, None);
    group.agreed(lies.len() + 1).await;
    let now = group.node(leader).leadership().borrow().clone();
    assert!(now.is_leader() && now.term == term, "{now:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_made_up_vote_for_one_node_does_not_keep_another_from_electing_it() {
    const FAR: u64 = 1_000_000;
    let mut group = Group::found().await;
    propose_all(&group, 0..1).await;
    group.agreed(1).await;
    let fooled = group.leader().await;
    let others: Vec<u64> = group.ids().into_iter().filter(|id| *id != fooled).collect();
    let (named, liar) = (others[0], others[1]);
    group.wires.cut((fooled, named), true);
    let lie = AppendEntriesResponse::HigherVote(Vote::new(FAR, named));
    group.wires.lie(liar, Some(encode(&lie).unwrap().into()));
    support::eventually("it is believed", || async {
        group.node(fooled).leadership().borrow().term >= FAR
    })
    .await;
    group.wires.cut((fooled, liar), true);
    group.wires.lie(liar, None);
    // The named node gets the longer log, so only it can be elected.
    propose_all(&group, 1..2).await;
    support::eventually("it has the proposal", || async {
        group.ledger(named).proposals().len() >= 2
    })
    .await;

    group.stop(liar).await;
    group.wires.cut((fooled, named), false);
    propose_all(&group, 2..3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_whose_logs_end_before_their_newest_block_elect_a_leader() {
    let mut group = Group::found().await;
    let leader = group.leader().await;
    group.stop(leader).await;
    let (index, term) = (70, 50);
    for id in group.ids() {
        group
            .ledger(id)
            .import("proposal 0", OrderedAt { index, term, leader });
    }
    propose_all(&group, 1..2).await;
    assert!(is_in_order(&group.agreed(2).await));
    let reach = group.node(group.leader().await).reach();
    assert!(reach.last > index && reach.term > term, "{reach:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_voted_in_a_later_term_than_a_new_leaders_takes_part_again() {
    const LATER: u64 = 1000;
    let mut group = Group::found().await;
    let first = group.leader().await;
    let others: Vec<u64> = group.ids().into_iter().filter(|id| *id != first).collect();
    let (outsider, liar) = (others[0], others[1]);
    for other in [first, liar] {
        group.wires.cut((outsider, other), true);
    }
    let last = LogId::new(
        LeaderId {
            term: LATER - 1,
            node_id: liar,
        },
        9,
    );
    let request = Bytes::from(encode(&VoteRequest::new(Vote::new(LATER, liar), Some(last))).unwrap());
    support::eventually("it votes in the later term", || async {
        let node = group.node(outsider);
        node.handle(liar, liar, MessageKind::Vote, request.clone())
            .await
            .unwrap();
        node.leadership().borrow().term == LATER
    })
    .await;
    // The next leader has entries for it from the start, and has never reached it.
    group.stop(first).await;
    group.start(first).await;
    propose_all(&group, 0..1).await;
    for other in [first, liar] {
        group.wires.cut((outsider, other), false);
    }
    group.agreed(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_stops_between_a_commit_and_its_execution_needs_no_further_proposal() {
    let mut group = Group::found().await;
    group.propose("proposal 0").await;
    group.agreed(1).await;
    let follower = group.leader().await % 3 + 1;
    let go_back = group.ledger(follower).savepoint();
    group.propose("proposal 1").await;
    group.agreed(2).await;
    group.stop(follower).await;
    go_back();
    group.start(follower).await;
    group.agreed(2).await;
}
