//! A leader orders blocks, and keeps back its endorsements of them.

use super::stage::{HONEST, Stage};
use e2l_ledger::proof::{FinalHeaderProof, WINDOW};
use e2l_ledger::{Canonical, Digest, Vote};
use e2l_tests::said;

/// The leader orders so many blocks, and endorses none.
async fn order_unendorsed(stage: &mut Stage, blocks: u64) {
    stage.liar.sign_no_votes();
    stage.order(&mut stage.liar.beginning.clone(), blocks).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_leader_orders_beyond_the_window_waits_for_a_quorum_certificate() {
    let mut stage = Stage::set("all").await;
    order_unendorsed(&mut stage, WINDOW + 8).await;
    stage.both_stop_at(WINDOW).await;
    let vote = stage.liar.vote_of(HONEST[0], WINDOW);
    for actor in HONEST {
        stage.liar.endorse(actor, vote).await;
    }
    stage.both_execute(WINDOW + 8).await;
    stage.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_quorum_certificate_proves_a_whole_window_to_a_peer_that_was_away() {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    order_unendorsed(&mut stage, WINDOW).await;
    let vote = stage.liar.vote_of(HONEST[0], WINDOW);
    stage.liar.endorse(HONEST[0], vote).await;
    stage
        .until_one(0, "all are final", |status| status.final_height == WINDOW)
        .await;
    let first = stage.liar.fetch_block(HONEST[0], 1).await;
    let proof = FinalHeaderProof::decode(&first.finality).unwrap();
    proof.verify(&stage.members.anchor()).unwrap();
    stage.liar.stop().await;
    stage.network.start_peer(HONEST[1]);
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_with_a_full_window_gets_the_quorum_certificate_that_another_has() {
    let mut stage = Stage::set("all").await;
    let far = Vote {
        network: stage.members.digest(),
        height: 900,
        header: Digest([7; 32]),
    };
    // A false endorsement far ahead must not hide the true one.
    stage.liar.endorse(HONEST[1], far).await;
    order_unendorsed(&mut stage, WINDOW).await;
    stage.both_execute(WINDOW).await;
    let vote = stage.liar.vote_of(HONEST[0], WINDOW);
    stage.liar.endorse(HONEST[0], vote).await;
    stage.liar.stop().await;
    stage.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_peer_executes_again_all_unfinal_blocks_that_it_has_signed() {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    order_unendorsed(&mut stage, WINDOW).await;
    stage.liar.vote_of(HONEST[0], WINDOW);
    stage.network.stop_peer(HONEST[0]);
    // Only the Raft log still has these blocks.
    std::fs::remove_dir_all(stage.members.home(HONEST[0], "peer").join("data/ledger")).unwrap();
    stage.liar.stop().await;
    for actor in [HONEST[1], HONEST[0]] {
        stage.network.start_peer(actor);
    }
    stage.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinal_blocks_leave_an_offline_audit_undecided() {
    let mut stage = Stage::set("all").await;
    order_unendorsed(&mut stage, 3).await;
    stage.liar.vote_of(HONEST[0], 3);
    stage.network.stop_peer(HONEST[0]);
    let data = stage.members.home(HONEST[0], "peer").join("data");
    let output = stage.network.e2l(
        HONEST[0],
        &["peer", "audit", "--data-dir", data.to_str().unwrap()],
    );
    assert!(
        output.status.code() == Some(2) && said(&output).contains("blocks 1 to 3 are not final"),
        "{}",
        said(&output)
    );
}
