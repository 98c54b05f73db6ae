//! A leader leaves blocks that are not final, and the honest peers are then restarted in the usual way.

use super::fixture::{Attack, HONEST};
use e2l_tests::TIMEOUT;

fn restart(fixture: &mut Attack, actor: &str) {
    fixture.network.stop_peer(actor);
    fixture.network.start_peer(actor);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_leader_with_an_unfinal_block_brings_up_a_peer_behind_its_log() {
    let mut fixture = Attack::start("majority").await;
    fixture.network.configure_peer(HONEST[0], |settings| {
        format!("{settings}\n[testing.raft]\npurge_after = 5\nkeep = 2\n")
    });
    // The other peer runs meanwhile. A leader that nobody follows for 5 s would stand again, and its story would not fit its log.
    restart(&mut fixture, HONEST[0]);
    fixture.liar.others_vote().await;
    fixture.network.stop_peer(HONEST[1]);
    let mut story = fixture.liar.beginning.clone();
    for height in 1..=20 {
        fixture.order(&mut story, 1).await;
        fixture
            .until_one(0, "it is final", |status| status.final_height == height)
            .await;
    }
    fixture.liar.sign_no_votes();
    fixture.order(&mut story, 1).await;
    fixture
        .until_one(0, "it is executed", |status| status.applied_height == 21)
        .await;
    fixture.liar.stop().await;
    restart(&mut fixture, HONEST[0]);
    fixture.network.start_peer(HONEST[1]);
    fixture
        .until("it is final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == 21)
        })
        .await;
}
