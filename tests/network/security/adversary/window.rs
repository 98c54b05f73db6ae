//! A leader orders blocks, and keeps back its endorsements of them.

use super::fixture::{Attack, HONEST};
use e2l_ledger::proof::{FinalHeaderProof, WINDOW};
use e2l_ledger::{Canonical, Digest, Vote};
use e2l_tests::said;

/// The leader orders so many blocks, and endorses none.
async fn order_unendorsed(attack: &mut Attack, blocks: u64) {
    attack.liar.sign_no_votes();
    attack.order(&mut attack.liar.beginning.clone(), blocks).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_leader_orders_beyond_the_window_waits_for_a_quorum_certificate() {
    let mut attack = Attack::start("all").await;
    order_unendorsed(&mut attack, WINDOW + 8).await;
    attack.both_stop_at(WINDOW).await;
    let vote = attack.liar.vote_of(HONEST[0], WINDOW);
    for actor in HONEST {
        attack.liar.endorse(actor, vote).await;
    }
    attack.both_execute(WINDOW + 8).await;
    attack.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_quorum_certificate_proves_a_whole_window_to_a_peer_that_was_away() {
    let mut attack = Attack::start("majority").await;
    attack.network.stop_peer(HONEST[1]);
    order_unendorsed(&mut attack, WINDOW).await;
    let vote = attack.liar.vote_of(HONEST[0], WINDOW);
    attack.liar.endorse(HONEST[0], vote).await;
    attack
        .until_one(0, "all are final", |status| status.final_height == WINDOW)
        .await;
    let first = attack.liar.fetch_block(HONEST[0], 1).await;
    let proof = FinalHeaderProof::decode(&first.finality).unwrap();
    proof.verify(&attack.members.anchor()).unwrap();
    attack.liar.stop().await;
    attack.network.start_peer(HONEST[1]);
    attack.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_with_a_full_window_gets_the_quorum_certificate_that_another_has() {
    let mut attack = Attack::start("all").await;
    let far = Vote {
        network: attack.members.digest(),
        height: 900,
        header: Digest([7; 32]),
    };
    // A false endorsement far ahead must not hide the true one.
    attack.liar.endorse(HONEST[1], far).await;
    order_unendorsed(&mut attack, WINDOW).await;
    attack.both_execute(WINDOW).await;
    let vote = attack.liar.vote_of(HONEST[0], WINDOW);
    attack.liar.endorse(HONEST[0], vote).await;
    attack.liar.stop().await;
    attack.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_peer_executes_again_all_unfinal_blocks_that_it_has_signed() {
    let mut attack = Attack::start("majority").await;
    attack.network.stop_peer(HONEST[1]);
    order_unendorsed(&mut attack, WINDOW).await;
    attack.liar.vote_of(HONEST[0], WINDOW);
    attack.network.stop_peer(HONEST[0]);
    // Only the Raft log still has these blocks.
    std::fs::remove_dir_all(attack.members.home(HONEST[0], "peer").join("data/ledger")).unwrap();
    attack.liar.stop().await;
    for actor in [HONEST[1], HONEST[0]] {
        attack.network.start_peer(actor);
    }
    attack.both_finalize(WINDOW).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinal_blocks_leave_an_offline_audit_undecided() {
    let mut attack = Attack::start("all").await;
    order_unendorsed(&mut attack, 3).await;
    attack.liar.vote_of(HONEST[0], 3);
    attack.network.stop_peer(HONEST[0]);
    let data = attack.members.home(HONEST[0], "peer").join("data");
    let output = attack.network.e2l(
        HONEST[0],
        &["peer", "audit", "--data-dir", data.to_str().unwrap()],
    );
    assert!(
        output.status.code() == Some(2) && said(&output).contains("blocks 1 to 3 are not final"),
        "{}",
        said(&output)
    );
}
