//! A leader that tells each follower another story, and signs each one's result.

use super::fixture::{Attack, HONEST, NONE};
use super::malicious_peer::{ACTOR, Story};
use e2l_client::{Verifier, VerifyError};
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Canonical, Role};
use e2l_reader::{Unproven, learn_changes};
use e2l_tests::{Lie, LyingPeer, TIMEOUT, wait_until};
use e2l_transport::wire::{GetBlockReply, StatusReply};
use std::sync::Arc;

/// After a story, the leader sends the first honest peer one block, and the second another. The first then gets `longer_by` more blocks.
async fn fork(fixture: &mut Attack, shared: Story, longer_by: u64) {
    let (height, mut long, mut short) = (shared.height + 1, shared.clone(), shared);
    let batch = fixture.batch(1);
    let other = fixture.liar.continue_story(&mut short, batch);
    for _ in 0..=longer_by {
        let batch = fixture.batch(0);
        let next = fixture.liar.continue_story(&mut long, batch);
        // No second block comes of the same proposal.
        fixture.liar.propose(next, Some((HONEST[1], other.clone())));
    }
    let is_forked = |[one, other]: &[StatusReply; 2]| {
        (one.applied_height, other.applied_height) == (height + longer_by, height)
    };
    fixture.until("each has its chain", TIMEOUT, is_forked).await;
}

fn has_halted(status: &StatusReply) -> bool {
    status
        .alarms
        .iter()
        .any(|alarm| alarm.message.contains("this peer has halted"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_forks_the_chain_is_convicted_and_the_others_resume_without_it() {
    let mut fixture = Attack::start("majority").await;
    let mut shared = fixture.liar.beginning.clone();
    fixture.order(&mut shared, 1).await;
    let sealed =
        |height: u64| move |all: &[StatusReply; 2]| all.iter().all(|one| one.sealed_height == height);
    fixture.until("block 1 is sealed", TIMEOUT, sealed(1)).await;
    let mut old_chain = vec![fixture.readers[0].block(1).await.unwrap()];
    fixture.cut(true);
    fork(&mut fixture, shared, 20).await;
    let are_final = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == one.applied_height);
    fixture.until("both chains are final", TIMEOUT, are_final).await;

    fixture.cut(false);
    fixture
        .until("both halt", TIMEOUT, |all| all.iter().all(has_halted))
        .await;
    let outcome = fixture.outcome().await;
    assert_eq!((outcome.conflicting_finals, outcome.sealed), (vec![2], [1, 1]));
    // The two quorum certificates have only the liar's key in common.
    let convicts = |fixture: &Attack| {
        let found = fixture
            .network
            .json(HONEST[0], &["status", "evidence"])
            .to_string();
        found.contains("endorsed two headers at height 2")
    };
    wait_until("its votes convict it", TIMEOUT, || {
        convicts(&fixture).then_some(())
    });
    fixture.only_the_guilty_is_convicted(&HONEST);
    for height in [2, 3] {
        old_chain.push(fixture.readers[0].block(height).await.unwrap());
    }

    // The liar keeps running. Both branches have a quorum certificate, so block 1 is the base.
    for actor in HONEST {
        fixture.network.stop_peer(actor);
    }
    fixture.network.resume(&HONEST, &["--drop", ACTOR]);
    let propose = ["--timeout", "60s", "proposal", "create", "labels", "team"];
    fixture.network.run(HONEST[1], &propose);
    fixture.until("the two seal block 3", TIMEOUT, sealed(3)).await;
    let ledger = fixture.members.same_ledgers(&HONEST, 3).await.unwrap();
    assert_eq!(ledger.encoded[0], old_chain[0].block);
    assert!(ledger.blocks[1].proposal.is_resume());
    assert!(convicts(&fixture), "the evidence is kept");
    fixture.only_the_guilty_is_convicted(&HONEST);

    fixture.liar.stop().await;
    a_reader_refuses_abandoned_blocks(&fixture, old_chain).await;
}

/// The liar's peer serves blocks 1 to 3 of the chain before the resume, of which the last two are abandoned.
async fn a_reader_refuses_abandoned_blocks(fixture: &Attack, old_chain: Vec<GetBlockReply>) {
    let lie: Lie = Arc::new(move |bytes: &mut Vec<u8>| {
        let old = |height: u64| &old_chain[usize::try_from(height).unwrap() - 1];
        if let Ok(block) = Block::decode(bytes) {
            *bytes = old(block.header.height).block.to_vec();
        } else if let Ok(proof) = FinalHeaderProof::decode(bytes) {
            *bytes = old(proof.header.height).finality.to_vec();
        }
    });
    // The stand-in has a runtime of its own, so another thread starts and drops it.
    let (members, (ready, is_ready)) = (fixture.members.clone(), tokio::sync::oneshot::channel());
    let (_serving, stopped) = std::sync::mpsc::channel::<()>();
    std::thread::spawn(move || {
        let _peer = wait_until("the liar's address is free", TIMEOUT, || {
            LyingPeer::start(&members, ACTOR, HONEST[0], lie.clone()).ok()
        });
        ready.send(()).unwrap();
        let _ = stopped.recv();
    });
    is_ready.await.unwrap();

    let identity = fixture
        .members
        .identity(HONEST[0], Role::Client, "client")
        .unwrap();
    let liar = fixture.members.only(&identity, ACTOR).unwrap();
    let reader = Verifier::new(liar, Arc::new(fixture.members.anchor()));
    // The genesis alone does not tell.
    for height in 1..=3 {
        reader.block(height).await.unwrap();
    }
    learn_changes(&fixture.readers[0], reader.anchor()).await.unwrap();
    for height in [3, 2] {
        let refused = reader.block(height).await.map(drop);
        let is_unproven = matches!(refused, Err(VerifyError::Unproven(Unproven::Proof(_))));
        assert!(is_unproven, "block {height}: {refused:?}");
    }
    reader.block(1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_conflicting_becomes_final_where_all_must_endorse() {
    let mut fixture = Attack::start("all").await;
    let beginning = fixture.liar.beginning.clone();
    fork(&mut fixture, beginning, 0).await;
    let warns = |one: &StatusReply| {
        one.alarms
            .iter()
            .any(|alarm| alarm.message.contains("has endorsed another block at height 1"))
    };
    fixture
        .until("both warn", TIMEOUT, |all| all.iter().all(warns))
        .await;
    let outcome = fixture.outcome().await;
    assert_eq!(
        (outcome.finals, outcome.conflicting_finals),
        ([0, 0], NONE.into())
    );
    assert!(!has_halted(&fixture.status(0).await) && !has_halted(&fixture.status(1).await));
}

#[tokio::test(flavor = "multi_thread")]
async fn another_proposal_for_an_entry_that_is_held_convicts_its_leader() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    let other = fixture.batch(1);
    let other = fixture.liar.continue_story(&mut story.clone(), other);
    let batch = fixture.batch(0);
    let payload = fixture.liar.continue_story(&mut story, batch);
    fixture.liar.propose(payload, None);
    let has_it = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 1);
    fixture.until("both have it", e2l_tests::TIMEOUT, has_it).await;
    fixture.nobody_is_convicted();

    // The message that brought it, with another proposal in its place.
    let sent = fixture.liar.sent_to(HONEST[0]);
    let (_, brought) = sent
        .iter()
        .find(|(kind, body)| {
            *kind == MessageKind::AppendEntries && forge::proposals(body).is_ok_and(|count| count > 0)
        })
        .unwrap();
    let second = forge::replace_proposals(brought, |_| Some(other.clone())).unwrap();
    let me = fixture.liar.raft_id;
    let answer = fixture
        .liar
        .send(HONEST[0], me, MessageKind::AppendEntries, second)
        .await;
    let status = answer.unwrap_err();
    assert!(
        status.message().contains("its leader contradicts itself"),
        "{status}"
    );
    let found = fixture.only_the_guilty_is_convicted(&HONEST[..1]);
    assert_eq!(found, ["proposed two blocks at height 1 in term 1"]);
    // The second batch was never ordered: its number is free.
    fixture.collectors[1] = fixture.members.collector(2, HONEST[0]).unwrap();
    fixture.the_honest_go_on(1).await;
}
