//! A leader leaves one honest peer with a block that Raft cannot bring to the others.

use super::malicious_peer::{Story, now_nano};
use super::stage::{HONEST, Stage};
use e2l_client::wire::GetBlockReply;
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::{Block, Canonical, Header, PackedProposal, SignedProposal};
use e2l_tests::{HostClock, PATIENCE, eventually, wait_until};

const HOUR: i64 = 3_600;

/// The first peer's clock is ahead for a moment. It then accepts a void proposal that is dated an hour ahead, and block 2 after it.
async fn block_above_a_bad_entry(endorses: bool) -> (Stage, HostClock) {
    let (mut stage, clock) = (Stage::set("majority").await, HostClock::new());
    stage.network.stop_peer(HONEST[0]);
    stage.network.start_peer_with_clock(HONEST[0], &clock);
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 1).await;
    stage
        .until("both follow", PATIENCE, |all| {
            all.iter().all(|one| one.final_height == 1)
        })
        .await;
    if !endorses {
        stage.liar.sign_no_votes();
    }
    let (before, batch) = (story.entry, stage.batch(0));
    let elsewhere = Story {
        entry: before + 9,
        ..story.clone()
    };
    let void = stage
        .liar
        .sign(&elsewhere, now_nano() + HOUR * 1_000_000_000, batch.clone());
    story.entry += 1;
    let block = stage.liar.continue_story(&mut story, batch);
    let entries = vec![Some(PackedProposal::pack(&void).encode().into()), Some(block)];
    clock.set(2 * HOUR);
    stage.liar.append_after(before, HONEST[0], entries, true).await;
    clock.set(0);
    stage
        .until_one(0, "it is executed", |status| status.applied_height == 2)
        .await;
    (stage, clock)
}

/// An answer with this proposal's block, without results and proof.
pub fn unproven(stage: &Stage, proposal: SignedProposal) -> GetBlockReply {
    let block = Block {
        header: Header {
            height: proposal.header.height,
            ..stage.genesis_header()
        },
        proposal,
        results: Vec::new(),
    };
    GetBlockReply {
        block: block.encode().into(),
        ..GetBlockReply::default()
    }
}

pub async fn both_reach(stage: &Stage, height: u64) {
    stage
        .until("both have it", PATIENCE, |all| {
            all.iter().all(|one| one.final_height == height)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unfinal_block_that_raft_cannot_bring_is_taken_from_the_leader() {
    let (mut stage, _clock) = block_above_a_bad_entry(false).await;
    stage.liar.stop().await;
    both_reach(&stage, 2).await;
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn a_peer_that_has_fetched_the_block_does_not_wait_for_the_entries_below_it() {
    let (mut stage, _clock) = block_above_a_bad_entry(true).await;
    stage
        .until_one(0, "it is final", |status| status.final_height == 2)
        .await;
    // The peer fetches the block, and then finds that the pointer is false.
    let me = stage.liar.raft_id;
    let pointer = forge::pointer((stage.liar.term(), me), (2, [7; 32])).unwrap();
    let answer = stage.liar.send(HONEST[1], me, MessageKind::Snapshot, pointer);
    answer.await.unwrap_err();
    both_reach(&stage, 2).await;
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn a_block_that_the_next_leaders_log_leaves_out_is_taken_from_it() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(HONEST[1]);
    let mut story = stage.liar.beginning.clone();
    let (mut proposals, mut entries) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        let (before, batch) = (story.clone(), stage.batch(0));
        entries.push(Some(stage.liar.continue_story(&mut story, batch.clone())));
        proposals.push(stage.liar.sign(&before, story.time_nano, batch));
    }
    entries[1] = None;
    stage.liar.append(HONEST[0], entries, false).await;
    // The first peer takes all three from the liar. Its log still has an empty entry in the place of the second.
    stage.liar.claim(proposals[0].clone());
    let blocks = proposals.into_iter().map(|proposal| unproven(&stage, proposal));
    stage.liar.show_blocks(blocks.collect());
    stage
        .until_one(0, "they are executed", |status| status.applied_height == 3)
        .await;
    stage.liar.stop().await;
    both_reach(&stage, 3).await;
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_only_a_rejoining_peer_has_is_taken_from_that_peer() {
    let mut stage = Stage::set_among(&["fourth", "fifth"], &[]).await;
    stage.liar.sign_no_votes();
    // This peer never stands for election, because it never hears a leader and all other voters.
    stage.network.stop_peer(HONEST[0]);
    stage.network.try_start_peer(HONEST[0], &["--rejoin"]).unwrap();
    let (mut story, batch) = (stage.liar.beginning.clone(), stage.batch(0));
    let block = Some(stage.liar.continue_story(&mut story, batch));
    let (term, me) = (stage.liar.term(), stage.liar.raft_id);
    let append = forge::append(
        (term, me),
        (term, me, stage.liar.beginning.entry),
        vec![block],
        true,
    )
    .unwrap();
    eventually("it has executed the block", PATIENCE, || async {
        stage
            .liar
            .send(HONEST[0], me, MessageKind::AppendEntries, append.clone())
            .await?;
        anyhow::ensure!(stage.status(0).await.applied_height == 1);
        Ok(())
    })
    .await
    .unwrap();
    stage.liar.stop().await;
    both_reach(&stage, 1).await;
    stage.the_honest_order_a_request().await;
}

/// An honest peer is in this position if it has led, executed its block, and then lost its Raft log.
#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_only_its_proposer_has_is_taken_although_another_peer_leads() {
    let mut stage = Stage::set("majority").await;
    let batch = stage.batch(0);
    let proposal = stage.liar.sign(&stage.liar.beginning, now_nano(), batch);
    stage.liar.raft.shutdown().await;
    stage.network.wait_for_leader();
    stage.liar.show_blocks(vec![unproven(&stage, proposal.clone())]);
    stage.liar.claim(proposal);
    both_reach(&stage, 1).await;
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_reaches_no_majority_takes_no_block_from_a_follower() {
    let mut stage = Stage::set_among(&["fourth"], &[]).await;
    for actor in [HONEST[1], "fourth"] {
        stage.network.stop_peer(actor);
    }
    let batch = stage.batch(0);
    let proposal = stage.liar.sign(&stage.liar.beginning, now_nano(), batch);
    stage.liar.raft.shutdown().await;
    stage.liar.show_blocks(vec![unproven(&stage, proposal.clone())]);
    stage.liar.claim(proposal);
    wait_until("it declines", PATIENCE, || {
        stage
            .network
            .peer_log(HONEST[0])
            .contains("no majority of the present voters")
            .then_some(())
    });
    assert_eq!(stage.status(0).await.applied_height, 0);
}
