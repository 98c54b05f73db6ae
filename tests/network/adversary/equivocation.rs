//! A leader that tells each follower another story, and signs each one's result.

use super::stage::{HONEST, NONE, Stage};
use e2l_client::wire::StatusReply;
use e2l_consensus::{MessageKind, forge};
use e2l_tests::{PATIENCE, wait_until};

/// The leader sends the first honest peer one block, and the second another. The first then gets `longer_by` more blocks.
async fn fork(stage: &mut Stage, longer_by: u64) {
    let (mut long, mut short) = (stage.liar.beginning.clone(), stage.liar.beginning.clone());
    let batch = stage.batch(1);
    let other = stage.liar.continue_story(&mut short, batch);
    for _ in 0..=longer_by {
        let batch = stage.batch(0);
        let next = stage.liar.continue_story(&mut long, batch);
        // No second block comes of the same proposal.
        stage.liar.propose(next, Some((HONEST[1], other.clone())));
    }
    let is_forked =
        |[one, other]: &[StatusReply; 2]| (one.applied_height, other.applied_height) == (1 + longer_by, 1);
    stage.until("each has its chain", PATIENCE, is_forked).await;
}

fn has_halted(status: &StatusReply) -> bool {
    status
        .alarms
        .iter()
        .any(|alarm| alarm.message.contains("this peer has halted"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_forks_the_chain_is_convicted_and_the_honest_peers_halt() {
    let mut stage = Stage::set("majority").await;
    stage.cut(true);
    fork(&mut stage, 20).await;
    let are_final = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == one.applied_height);
    stage.until("both chains are final", PATIENCE, are_final).await;

    stage.cut(false);
    stage
        .until("both halt", PATIENCE, |all| all.iter().all(has_halted))
        .await;
    let outcome = stage.outcome().await;
    assert_eq!((outcome.conflicting_finals, outcome.sealed), (vec![1], [0, 0]));
    // The two quorum certificates have only the liar's key in common.
    wait_until("its votes convict it", PATIENCE, || {
        let found = stage.network.json(HONEST[0], &["evidence"]).to_string();
        found.contains("endorsed two headers at height 1").then_some(())
    });
    stage.only_the_guilty_is_convicted(&HONEST);
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_conflicting_becomes_final_where_all_must_endorse() {
    let mut stage = Stage::set("all").await;
    fork(&mut stage, 0).await;
    let warns = |one: &StatusReply| {
        one.alarms
            .iter()
            .any(|alarm| alarm.message.contains("has endorsed another block at height 1"))
    };
    stage
        .until("both warn", PATIENCE, |all| all.iter().all(warns))
        .await;
    let outcome = stage.outcome().await;
    assert_eq!(
        (outcome.finals, outcome.conflicting_finals),
        ([0, 0], NONE.into())
    );
    assert!(!has_halted(&stage.status(0).await) && !has_halted(&stage.status(1).await));
}

#[tokio::test(flavor = "multi_thread")]
async fn another_proposal_for_an_entry_that_is_held_convicts_its_leader() {
    let mut stage = Stage::set("majority").await;
    let mut story = stage.liar.beginning.clone();
    let other = stage.batch(1);
    let other = stage.liar.continue_story(&mut story.clone(), other);
    let batch = stage.batch(0);
    let payload = stage.liar.continue_story(&mut story, batch);
    stage.liar.propose(payload, None);
    let has_it = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 1);
    stage.until("both have it", e2l_tests::PATIENCE, has_it).await;
    stage.nobody_is_convicted();

    // The message that brought it, with another proposal in its place.
    let sent = stage.liar.sent_to(HONEST[0]);
    let (_, brought) = sent
        .iter()
        .find(|(kind, body)| {
            *kind == MessageKind::AppendEntries && forge::proposals(body).is_ok_and(|count| count > 0)
        })
        .unwrap();
    let second = forge::replace_proposals(brought, |_| Some(other.clone())).unwrap();
    let me = stage.liar.raft_id;
    let answer = stage
        .liar
        .send(HONEST[0], me, MessageKind::AppendEntries, second)
        .await;
    let status = answer.unwrap_err();
    assert!(
        status.message().contains("its leader tells two stories"),
        "{status}"
    );
    let found = stage.only_the_guilty_is_convicted(&HONEST[..1]);
    assert_eq!(found, ["proposed two blocks at height 1 in term 1"]);
    // The second batch was never ordered: its number is free.
    stage.collectors[1] = stage.members.collector(2, HONEST[0]).unwrap();
    stage.the_honest_go_on(1).await;
}
