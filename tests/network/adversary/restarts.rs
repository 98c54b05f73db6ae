//! A leader leaves blocks that are not final, and the honest peers are then restarted in the usual way.

use super::stage::{HONEST, Stage};
use e2l_tests::TIMEOUT;

fn restart(stage: &mut Stage, actor: &str) {
    stage.network.stop_peer(actor);
    stage.network.start_peer(actor);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_leader_with_an_unfinal_block_brings_up_a_peer_behind_its_log() {
    let mut stage = Stage::set("majority").await;
    stage.network.configure_peer(HONEST[0], |settings| {
        format!("{settings}\n[testing.raft]\npurge_after = 5\nkeep = 2\n")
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
        .until("it is final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == 21)
        })
        .await;
}
