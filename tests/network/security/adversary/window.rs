//! A leader orders blocks, and keeps back its endorsements of them.

use super::fixture::{Attack, HONEST};
use e2l_ledger::proof::{FinalHeaderProof, WINDOW};
use e2l_ledger::{Canonical, Digest, Vote};
use e2l_tests::said;

/// The leader orders so many blocks, and endorses none.
async fn order_unendorsed(fixture: &mut Attack, blocks: u64) {
    fixture.liar.sign_no_votes();
    fixture.order(&mut fixture.liar.beginning.clone(), blocks).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_leader_orders_beyond_the_window_waits_for_a_quorum_certificate() {
    let mut fixture = Attack::start("all").await;
    order_unendorsed(&mut fixture, WINDOW + 8).await;
    fixture.both_stop_at(WINDOW).await;
    let vote = fixture.liar.vote_of(HONEST[0], WINDOW);
    for actor in HONEST {
        fixture.liar.endorse(actor, vote).await;
    }
    fixture.both_execute(WINDOW + 8).await;
    fixture.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_quorum_certificate_proves_a_whole_window_to_a_peer_that_was_away() {
    let mut fixture = Attack::start("majority").await;
    fixture.network.stop_peer(HONEST[1]);
    order_unendorsed(&mut fixture, WINDOW).await;
    let vote = fixture.liar.vote_of(HONEST[0], WINDOW);
    fixture.liar.endorse(HONEST[0], vote).await;
    fixture
        .until_one(0, "all are final", |status| status.final_height == WINDOW)
        .await;
    let first = fixture.liar.fetch_block(HONEST[0], 1).await;
    let proof = FinalHeaderProof::decode(&first.finality).unwrap();
    proof.verify(&fixture.members.anchor()).unwrap();
    fixture.liar.stop().await;
    fixture.network.start_peer(HONEST[1]);
    fixture.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_with_a_full_window_gets_the_quorum_certificate_that_another_has() {
    let mut fixture = Attack::start("all").await;
    let far = Vote {
        network: fixture.members.digest(),
        height: 900,
        header: Digest([7; 32]),
    };
    // A false endorsement far ahead must not hide the true one.
    fixture.liar.endorse(HONEST[1], far).await;
    order_unendorsed(&mut fixture, WINDOW).await;
    fixture.both_execute(WINDOW).await;
    let vote = fixture.liar.vote_of(HONEST[0], WINDOW);
    fixture.liar.endorse(HONEST[0], vote).await;
    fixture.liar.stop().await;
    fixture.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_peer_executes_again_all_unfinal_blocks_that_it_has_signed() {
    let mut fixture = Attack::start("majority").await;
    fixture.network.stop_peer(HONEST[1]);
    order_unendorsed(&mut fixture, WINDOW).await;
    fixture.liar.vote_of(HONEST[0], WINDOW);
    fixture.network.stop_peer(HONEST[0]);
    // Only the Raft log still has these blocks.
    std::fs::remove_dir_all(fixture.members.home(HONEST[0], "peer").join("data/ledger")).unwrap();
    fixture.liar.stop().await;
    for actor in [HONEST[1], HONEST[0]] {
        fixture.network.start_peer(actor);
    }
    fixture.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinal_blocks_leave_an_offline_audit_undecided() {
    let mut fixture = Attack::start("all").await;
    order_unendorsed(&mut fixture, 3).await;
    fixture.liar.vote_of(HONEST[0], 3);
    fixture.network.stop_peer(HONEST[0]);
    let data = fixture.members.home(HONEST[0], "peer").join("data");
    let output = fixture.network.e2l(
        HONEST[0],
        &["peer", "audit", "--data-dir", data.to_str().unwrap()],
    );
    assert!(
        output.status.code() == Some(2) && said(&output).contains("blocks 1 to 3 are not final"),
        "{}",
        said(&output)
    );
}
