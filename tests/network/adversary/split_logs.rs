//! A leader gives the two honest peers different Raft logs, and goes. They go on without an operator.

use super::malicious_peer::{ACTOR, Story, now_nano};
use super::stage::{HONEST, Stage};
use bytes::Bytes;
use e2l_client::wire::peering_client::PeeringClient;
use e2l_client::wire::{CrossCheckRequest, StatusReply};
use e2l_client::{Target, connect_lazy};
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::{Block, Canonical, Envelope, PackedProposal, Role};
use e2l_tests::{PATIENCE, event, eventually, wait_until};
use std::time::Duration;

/// The leader endorses nothing. So no block is final, and none can be fetched.
async fn stage() -> Stage {
    let stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage
}

/// A proposal for height 1 that is signed for the entry after so many empty ones.
fn first_block(stage: &mut Stage, collector: usize, blanks: u64) -> Option<Bytes> {
    let beginning = stage.liar.beginning.clone();
    let mut story = Story {
        entry: beginning.entry + blanks,
        ..beginning
    };
    let batch = stage.batch(collector);
    Some(stage.liar.continue_story(&mut story, batch))
}

async fn first_peer_executes(stage: &Stage) {
    stage
        .until("one peer has a block", PATIENCE, |all| all[0].applied_height == 1)
        .await;
}

/// The block that one peer has executed stays, and both have it.
async fn both_go_on_with_the_block(stage: &mut Stage) {
    stage.the_honest_order_a_request().await;
    assert_eq!(stage.network.events(HONEST[1]).len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_one_peer_has_executed_outlives_a_longer_log_without_it() {
    for commits in [false, true] {
        let mut stage = stage().await;
        let block = first_block(&mut stage, 0, 0);
        stage.liar.append(HONEST[0], vec![block], true).await;
        first_peer_executes(&stage).await;
        stage.liar.append(HONEST[1], vec![None; 50], commits).await;
        both_go_on_with_the_block(&mut stage).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_does_not_execute_a_rival_of_another_peers_block() {
    let mut stage = stage().await;
    let (block, rival) = (first_block(&mut stage, 0, 0), first_block(&mut stage, 1, 3));
    stage.liar.append(HONEST[0], vec![block], true).await;
    first_peer_executes(&stage).await;
    stage
        .liar
        .append(HONEST[1], vec![None, None, None, rival], true)
        .await;
    both_go_on_with_the_block(&mut stage).await;
    stage.only_the_guilty_is_convicted(&HONEST);
    let alarms = stage.status(1).await.alarms;
    assert!(
        alarms
            .iter()
            .any(|alarm| alarm.contains("has given up its Raft entries")),
        "{alarms:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn one_proposal_in_two_places_makes_one_block() {
    let mut stage = stage().await;
    let block = first_block(&mut stage, 0, 0);
    stage
        .liar
        .append(HONEST[0], vec![block.clone(), None], true)
        .await;
    first_peer_executes(&stage).await;
    stage.liar.append(HONEST[1], vec![None, block], true).await;
    both_go_on_with_the_block(&mut stage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_stories_that_the_liar_has_not_committed_make_one_block() {
    let mut stage = stage().await;
    for (collector, actor) in HONEST.into_iter().enumerate() {
        let entries = [vec![first_block(&mut stage, collector, 0)], vec![None; 40]].concat();
        stage.liar.append(actor, entries, false).await;
    }
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_with_other_calls_gives_way_to_the_true_one() {
    let mut stage = stage().await;
    let mut story = stage.liar.beginning.clone();
    let (batch, mut next) = (stage.batch(0), stage.batch(0));
    let first = stage.liar.continue_story(&mut story, batch);
    let second = stage.liar.sign(&story, story.time_nano, next.clone());
    // A peer cannot judge a proposal before it has the block below. It takes this one for too large under present limits.
    if let Envelope::Batch(batch) = &mut next.0 {
        batch.calls[0].argument = vec![0; 2 << 20];
    }
    let changed = stage.liar.sign(&story, story.time_nano, next);
    assert_eq!(changed.header, second.header);
    for (actor, second) in HONEST.into_iter().zip([second, changed]) {
        let second = PackedProposal::pack(&second).encode().into();
        stage
            .liar
            .append(actor, vec![Some(first.clone()), Some(second)], true)
            .await;
    }
    let differ = |all: &[StatusReply; 2]| all[0].applied_height == 2;
    stage.until("one peer has both blocks", PATIENCE, differ).await;
    stage.the_honest_order_a_request().await;
    assert_eq!(stage.network.events(HONEST[1]).len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rival_that_its_leader_has_not_signed_holds_nobody_up() {
    let mut stage = stage().await;
    let (batch, rival) = (stage.batch(0), stage.batch(1));
    let mut story = stage.liar.beginning.clone();
    let mut rival = stage.liar.sign(&story, story.time_nano, rival);
    rival.header.term += 1;
    rival.header.leader.actor = HONEST[0].to_owned();
    let rival = e2l_ledger::SignedProposal::sign(
        rival.header,
        rival.certificates,
        rival.envelopes,
        &*stage.liar.identity,
    );
    stage.liar.claim(rival);
    stage
        .liar
        .propose(stage.liar.continue_story(&mut story, batch), None);
    stage
        .until("both have the block", PATIENCE, |all| {
            all.iter().all(|one| one.final_height == 1)
        })
        .await;
    assert_eq!(stage.status(0).await.raft_term, stage.liar.term());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_signed_another_block_is_waited_for_when_it_is_slow() {
    let mut stage = stage().await;
    let (block, rival) = (first_block(&mut stage, 0, 0), first_block(&mut stage, 1, 0));
    stage.liar.append(HONEST[0], vec![block], true).await;
    first_peer_executes(&stage).await;
    // Its acknowledgement is on its way: peers exchange votes at least every 300 ms.
    tokio::time::sleep(Duration::from_millis(600)).await;
    stage.network.freeze_peer(HONEST[0], true);
    stage.liar.append(HONEST[1], vec![rival], true).await;
    // Longer than any other peer is waited for.
    tokio::time::sleep(Duration::from_secs(4)).await;
    stage.network.freeze_peer(HONEST[0], false);
    both_go_on_with_the_block(&mut stage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pointer_is_refused_while_nobody_proves_the_blocks_below_it() {
    let mut stage = Stage::set("majority").await;
    let mut story = stage.liar.beginning.clone();
    let blocks =
        [stage.batch(0), stage.batch(0)].map(|batch| Some(stage.liar.continue_story(&mut story, batch)));
    stage.liar.append(HONEST[0], blocks.into(), true).await;
    stage
        .until("one peer has two blocks", PATIENCE, |all| {
            all[0].final_height == 2
        })
        .await;
    let second = stage.liar.fetch_block(HONEST[0], 2).await;
    let header = Block::decode(&second.block).unwrap().header.digest();

    stage.network.stop_peer(HONEST[0]);
    stage.liar.show_blocks(vec![second]);
    let me = stage.liar.raft_id;
    let pointer = forge::pointer((stage.liar.term(), me), (2, header.0)).unwrap();
    let answer = stage.liar.send(HONEST[1], me, MessageKind::Snapshot, pointer);
    let refusal = tokio::time::timeout(PATIENCE, answer).await.unwrap().unwrap_err();
    assert!(refusal.message().contains("no peer proves block 1"), "{refusal}");
    stage.network.start_peer(HONEST[0]);
    stage.the_honest_order_a_request().await;
}

/// The liar claims in every cross-check that it has executed a first block, and one honest peer believes that.
async fn names_a_rival(stage: &mut Stage) {
    let batch = stage.batch(0);
    stage
        .liar
        .claim(stage.liar.sign(&stage.liar.beginning, now_nano(), batch));
    stage.liar.append(HONEST[0], vec![None], true).await;
    let names_the_liar =
        |alarm: &String| alarm.contains(&format!("the peer of {ACTOR} says that it has executed"));
    stage
        .until("it is believed", PATIENCE, |all| {
            all[0].alarms.iter().any(names_the_liar)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_made_up_rival_stops_ordering_only_while_it_is_named() {
    let mut stage = stage().await;
    names_a_rival(&mut stage).await;
    stage.the_honest_go_on(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_leave_out_a_peer_that_goes_on_naming_a_rival() {
    let mut stage = stage().await;
    names_a_rival(&mut stage).await;
    for actor in HONEST {
        stage.network.stop_peer(actor);
        stage
            .network
            .try_start_peer(actor, &["--without", ACTOR])
            .unwrap();
    }
    // The liar still runs.
    let id = stage
        .network
        .run(HONEST[0], &["--timeout", "60s", "peer", "remove", ACTOR]);
    stage.network.run(HONEST[1], &["proposal", "approve", &id]);
    for actor in HONEST {
        stage.network.stop_peer(actor);
        stage.network.start_peer(actor);
    }
    stage.collectors[1]
        .submit(vec![event("web", "die")])
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_signed_another_block_is_waited_for_while_it_restarts() {
    let mut stage = stage().await;
    let (block, rival) = (first_block(&mut stage, 0, 0), first_block(&mut stage, 1, 0));
    stage.liar.append(HONEST[0], vec![block], true).await;
    first_peer_executes(&stage).await;
    // Its votes reach the other peer. No status shows votes of heights to come.
    tokio::time::sleep(Duration::from_secs(2)).await;
    stage.network.stop_peer(HONEST[0]);
    stage.liar.append(HONEST[1], vec![rival], true).await;
    stage.network.start_peer(HONEST[0]);
    both_go_on_with_the_block(&mut stage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_just_started_waits_for_the_first_answer_of_a_slow_one() {
    let mut stage = stage().await;
    let (block, rival) = (first_block(&mut stage, 0, 0), first_block(&mut stage, 1, 0));
    stage.network.stop_peer(HONEST[1]);
    stage.liar.append(HONEST[0], vec![block], true).await;
    stage
        .until_one(0, "it has the block", |status| status.applied_height == 1)
        .await;
    // A flood of its port has the same effect on new connections.
    stage.network.freeze_peer(HONEST[0], true);
    stage.network.start_peer(HONEST[1]);
    let (term, me) = (stage.liar.term(), stage.liar.raft_id);
    let commit = forge::append(
        (term, me),
        (term, me, stage.liar.beginning.entry),
        vec![rival],
        true,
    )
    .unwrap();
    let send = || async {
        Ok(stage
            .liar
            .send(HONEST[1], me, MessageKind::AppendEntries, commit.clone())
            .await?)
    };
    eventually("it takes part in Raft", PATIENCE, send).await.unwrap();
    // Longer than a peer is waited for later.
    tokio::time::sleep(Duration::from_secs(4)).await;
    stage.network.freeze_peer(HONEST[0], false);
    both_go_on_with_the_block(&mut stage).await;
}

/// An honest leader can inherit a log that one follower refuses. That follower must not stay out of Raft for the whole term.
#[tokio::test(flavor = "multi_thread")]
async fn a_peer_rewinds_when_a_leader_that_it_has_refused_stays_in_office() {
    let mut stage = Stage::set("majority").await;
    let (term, me) = (stage.liar.term(), stage.liar.raft_id);
    let from_the_future = forge::append((term, me), (term + 1, me, 9), vec![None], false).unwrap();
    let answer = stage
        .liar
        .send(HONEST[1], me, MessageKind::AppendEntries, from_the_future);
    answer.await.unwrap_err();
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 1).await;
    let says_so = |alarm: &String| alarm.contains("it has refused the leader");
    stage
        .until("it rewinds", PATIENCE, |all| all[1].alarms.iter().any(says_so))
        .await;
    stage.the_honest_go_on(0).await;
}

/// The leader commits a block at the second peer, and leaves that peer's cross-check unanswered.
async fn leave_a_block_waiting(stage: &mut Stage) {
    let block = first_block(stage, 0, 0);
    // A peer whose link is up is waited for longer.
    stage.both_log(&format!("the other peer answers peer=\"{ACTOR}\""));
    stage.liar.hold_cross_checks();
    stage.liar.append(HONEST[1], vec![block], true).await;
    wait_until("it asks", PATIENCE, || {
        (stage.liar.cross_checks_held() > 0).then_some(())
    });
}

/// The other peer would find its port closed, and execute a rival.
#[tokio::test(flavor = "multi_thread")]
async fn a_peer_executes_no_block_while_it_starts() {
    let mut stage = stage().await;
    leave_a_block_waiting(&mut stage).await;
    stage.network.stop_peer(HONEST[1]);
    stage.network.start_peer(HONEST[1]);
    assert_eq!(stage.status(1).await.applied_height, 0);
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_executes_no_block_after_it_has_closed_its_port() {
    let mut stage = stage().await;
    // An open stream keeps the peer running for its whole grace period.
    let mut stub = stage.liar.stub(HONEST[1]);
    let _open = stub.announce(futures::stream::pending()).await.unwrap();
    leave_a_block_waiting(&mut stage).await;
    let address = stage.liar.addresses[HONEST[1]].clone();
    stage.network.stop_peer_and(HONEST[1], || {
        wait_until("its port is closed", PATIENCE, || {
            std::net::TcpStream::connect(&address).err()
        });
        stage.liar.answer_cross_checks();
    });
    stage.network.start_peer(HONEST[1]);
    assert_eq!(stage.status(1).await.applied_height, 0);
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_asked_about_another_block_is_waited_for_while_it_restarts() {
    let mut stage = stage().await;
    let (block, rival) = (first_block(&mut stage, 0, 0), first_block(&mut stage, 1, 0));
    // One peer executes a block and crashes. Only its question reaches the other peer: the test asks it in that peer's name.
    stage.cut(true);
    stage.liar.append(HONEST[0], vec![block.clone()], true).await;
    first_peer_executes(&stage).await;
    stage.network.stop_peer(HONEST[0]);
    stage.cut(false);
    let digest = PackedProposal::decode(&block.unwrap()).unwrap().header.digest();
    let identity = stage.members.identity(HONEST[0], Role::Peer, "peer").unwrap();
    let (address, tls) = (stage.members.address(HONEST[1]), stage.members.tls(&identity));
    let target = Target::new(&address.unwrap(), tls.unwrap()).unwrap();
    let question = CrossCheckRequest {
        height: 1,
        proposals: vec![digest.0.to_vec().into()],
        answer: None,
    };
    PeeringClient::new(connect_lazy(&target))
        .cross_check(question)
        .await
        .unwrap();

    stage.liar.append(HONEST[1], vec![rival], true).await;
    // Longer than any other peer is waited for.
    tokio::time::sleep(Duration::from_secs(4)).await;
    stage.network.start_peer(HONEST[0]);
    both_go_on_with_the_block(&mut stage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_can_call_but_cannot_be_called_is_not_forked() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.cut_calls_to(0, true);
    let [block, rival] = [0, 1].map(|collector| {
        let batch = stage.batch(collector);
        stage
            .liar
            .continue_story(&mut stage.liar.beginning.clone(), batch)
    });
    stage.liar.append(HONEST[0], vec![Some(block)], true).await;
    stage
        .until_one(0, "it is executed", |status| status.applied_height == 1)
        .await;
    stage.liar.append(HONEST[1], vec![Some(rival)], true).await;
    stage
        .until_one(1, "it executes the rival or gives way", |status| {
            status.applied_height == 1 || stage.network.peer_log(HONEST[1]).contains("was told another one")
        })
        .await;
    stage.liar.stop().await;
    stage.cut_calls_to(0, false);
    stage
        .until("both have the same block", PATIENCE, |[one, other]| {
            one.header == other.header
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_is_fetched_from_a_peer_that_cannot_be_called() {
    let mut stage = Stage::set_among(&["fourth", "fifth"], &[]).await;
    stage.liar.sign_no_votes();
    stage.cut_calls_to(0, true);
    // After 5 s without calls that peer cannot lead, so it cannot spread the block through Raft.
    tokio::time::sleep(Duration::from_secs(6)).await;
    // This block needs several parts.
    let batch = stage.batch_of(0, vec![event("web", "start"); 500]);
    let block = stage
        .liar
        .continue_story(&mut stage.liar.beginning.clone(), batch);
    stage.liar.append(HONEST[0], vec![Some(block)], true).await;
    stage
        .until_one(0, "it is executed", |status| status.applied_height == 1)
        .await;
    stage.liar.stop().await;
    stage
        .until_one(1, "it is final", |status| status.final_height == 1)
        .await;
    stage.network.run(
        HONEST[1],
        &["--timeout", "60s", "proposal", "create", "labels", "team"],
    );
}
