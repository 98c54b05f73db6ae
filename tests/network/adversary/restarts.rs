//! A leader leaves blocks that are not final, and the honest peers are then restarted in the usual way.

use super::malicious_peer::ACTOR;
use super::stage::{FULL_PILE, HONEST, Stage};
use crate::governance::propose_removal;
use e2l_identity::Validity;
use e2l_ledger::{Canonical, PackedProposal};
use e2l_tests::{PATIENCE, said};
use std::time::Duration;
use time::OffsetDateTime;

fn restart(stage: &mut Stage, actor: &str) {
    stage.network.stop_peer(actor);
    stage.network.start_peer(actor);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_leader_with_an_unfinal_block_brings_up_a_peer_behind_its_log() {
    let mut stage = Stage::set("majority").await;
    stage.network.configure_peer(HONEST[0], |settings| {
        format!("{settings}\n[raft]\npurge_after = 5\nkeep = 2\n")
    });
    // The other peer runs meanwhile. A leader that nobody follows for 5 s would stand again, and its story would not fit its log.
    restart(&mut stage, HONEST[0]);
    stage.liar.others_vote().await;
    stage.network.stop_peer(HONEST[1]);
    let mut story = stage.liar.beginning.clone();
    for height in 1..=20 {
        stage.order(&mut story, 1).await;
        stage
            .until_one(0, "it is final", |status| status.final_height == height)
            .await;
    }
    stage.liar.sign_no_votes();
    stage.order(&mut story, 1).await;
    stage
        .until_one(0, "it is executed", |status| status.applied_height == 21)
        .await;
    stage.liar.stop().await;
    restart(&mut stage, HONEST[0]);
    stage.network.start_peer(HONEST[1]);
    stage
        .until("it is final", PATIENCE, |all| {
            all.iter().all(|one| one.final_height == 21)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarted_peers_take_no_second_pile_and_show_the_removal_of_its_leader() {
    let mut stage = Stage::set("all").await;
    let mut story = stage.pile_up().await;
    // One peer alone elects no other leader.
    stage.network.stop_peer(HONEST[1]);
    restart(&mut stage, HONEST[0]);
    stage.one_more_is_refused(&mut story, &[HONEST[0]]);
    stage.liar.stop().await;
    stage.network.start_peer(HONEST[1]);
    stage.network.wait_for_leader();
    let (mut proposing, id) = propose_removal(&stage.network, HONEST[0], ACTOR);
    stage
        .until("the removal is proposed", PATIENCE, |all| {
            all.iter().all(|one| one.applied_height > FULL_PILE)
        })
        .await;
    let shown = stage.network.e2l(HONEST[1], &["proposal", "show", &id]);
    assert!(said(&shown).contains("NOT FINAL"), "{}", said(&shown));
    stage.network.run(HONEST[1], &["proposal", "approve", &id]);
    proposing.wait().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_dated_before_a_peers_certificate_is_no_damage() {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let backdated = stage.liar.beginning.time_nano;
    // Certificates begin at a whole second.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let now = OffsetDateTime::now_utc();
    let validity = Validity {
        not_before: now,
        ..Validity::days(now, 1)
    };
    stage.network.stop_peer(HONEST[0]);
    stage.renew_peer(HONEST[0], validity);
    stage.network.start_peer(HONEST[0]);
    let batch = stage.batch(0);
    let proposal = stage.liar.sign(&stage.liar.beginning, backdated, batch);
    stage
        .liar
        .propose(PackedProposal::pack(&proposal).encode().into(), None);
    stage
        .until_one(0, "it is executed", |status| status.applied_height == 1)
        .await;
    restart(&mut stage, HONEST[0]);
    let log = stage.network.peer_log(HONEST[0]);
    assert!(!log.contains("neither endorsed by this peer"), "{log}");
}
