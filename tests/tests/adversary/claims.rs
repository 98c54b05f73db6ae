//! What a malicious peer claims of others when they start again.

use super::stage::{HONEST, Stage};
use e2l_tests::{PATIENCE, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn claims_keep_no_peer_from_voting_after_a_rolling_upgrade() {
    let mut stage = Stage::set("majority").await;
    for actor in HONEST {
        stage.network.stop_peer(actor);
        stage.network.start_peer(actor);
    }
    // Without the malicious peer each of the two needs the other's vote.
    stage.the_honest_go_on(0).await;
    stage.nobody_is_convicted();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_false_end_of_the_log_keeps_a_rejoining_peer_from_voting_only_while_it_is_told() {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    stage.liar.say_log_ends_at(u64::MAX);
    stage.network.try_start_peer(HONEST[1], &["--rejoin"]).unwrap();
    wait_until("it has heard the lie", PATIENCE, || {
        (stage.liar.times_said() >= 2).then_some(())
    });
    stage.liar.say_log_ends_at(stage.liar.beginning.entry);
    wait_until("it votes again", PATIENCE, || {
        stage
            .network
            .peer_log(HONEST[1])
            .contains("has caught up and votes again")
            .then_some(())
    });
}
