//! A block closes a group, and other voters go on with the same logs.

use crate::support::{Group, eventually};
use e2l_consensus::{Application, OrderedAt};

/// Orders a closing block and a void entry after it, and returns that block's entry. Its leader is not the node with the lowest id.
async fn with_closing_block() -> (Group, OrderedAt) {
    let mut group = Group::found().await;
    group.propose("first").await;
    group.node(1).reached(false).await;
    eventually("another leads", || async { group.leader().await != 1 }).await;
    group.propose("closing").await;
    group.propose("void").await;
    group.agreed(2).await;
    let closing = group.ledger(1).newest_block().ordered;
    // In the next group, no election timeout ends while the test runs.
    group.options.election_timeout_min_ms = 600_000;
    group.options.election_timeout_max_ms = 700_000;
    (group, closing)
}

/// Starts these nodes in turn, and returns the entry of their first block.
async fn go_on(group: &mut Group, ids: &[u64]) -> OrderedAt {
    for id in ids {
        group.start(*id).await;
    }
    group.propose("next").await;
    assert_eq!(group.agreed(3).await, ["first", "closing", "next"]);
    group.ledger(ids[0]).newest_block().ordered
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_closing_blocks_leader_goes_on_after_that_block_without_an_election_timeout() {
    let (mut group, closing) = with_closing_block().await;
    let voters = [closing.leader, 4, 1];
    group.close(voters).await;
    // A leader begins its term with an empty entry.
    let expected = OrderedAt {
        index: closing.index + 2,
        term: closing.term + 1,
        leader: closing.leader,
    };
    assert_eq!(go_on(&mut group, &voters).await, expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_lowest_id_leads_without_an_election_timeout_if_the_closing_blocks_leader_has_left() {
    let (mut group, closing) = with_closing_block().await;
    let voters = [1, if closing.leader == 2 { 3 } else { 2 }, 4];
    group.close(voters).await;
    assert_eq!(go_on(&mut group, &voters).await.leader, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_group_elects_a_leader_while_the_closing_blocks_leader_is_down() {
    let (mut group, closing) = with_closing_block().await;
    group.options.election_timeout_min_ms = 300;
    group.options.election_timeout_max_ms = 500;
    group.close([closing.leader, 1, 4]).await;
    assert!(go_on(&mut group, &[1, 4]).await.follows(&closing));
    group.start(closing.leader).await;
    group.agreed(3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_node_leads_a_term_again_that_it_has_led_after_the_closing_block() {
    let (mut group, closing) = with_closing_block().await;
    for id in [2, 3] {
        group.node(id).reached(id == closing.leader).await;
    }
    let leadership = group.node(closing.leader).leadership();
    group.node(closing.leader).give_up_lead().await;
    eventually("it leads a later term", || async {
        let now = leadership.borrow();
        now.is_leader() && now.term > closing.term
    })
    .await;
    let led = leadership.borrow().term;
    let voters = [closing.leader, 4, 1];
    group.close(voters).await;
    let next = go_on(&mut group, &voters).await;
    assert!(
        next.leader == closing.leader && next.term > led,
        "{next} after term {led}"
    );
}
