//! A leader leaves blocks that are not final, and the honest peers are then restarted in the usual way.

use super::fixture::{Attack, HONEST};
use e2l_tests::TIMEOUT;

fn restart(attack: &mut Attack, actor: &str) {
    attack.network.stop_peer(actor);
    attack.network.start_peer(actor);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_leader_with_an_unfinal_block_brings_up_a_peer_behind_its_log() {
    let mut attack = Attack::start("majority").await;
    attack.network.configure_peer(HONEST[0], |settings| {
        format!("{settings}\n[testing.raft]\npurge_after = 5\nkeep = 2\n")
    });
    // The other peer runs meanwhile. A leader that nobody follows for 5 s would stand again, and its story would not fit its log.
    restart(&mut attack, HONEST[0]);
    attack.liar.others_vote().await;
    attack.network.stop_peer(HONEST[1]);
    let mut story = attack.liar.beginning.clone();
    for height in 1..=20 {
        attack.order(&mut story, 1).await;
        attack
            .until_one(0, "it is final", |status| status.final_height == height)
            .await;
    }
    attack.liar.sign_no_votes();
    attack.order(&mut story, 1).await;
    attack
        .until_one(0, "it is executed", |status| status.applied_height == 21)
        .await;
    attack.liar.stop().await;
    restart(&mut attack, HONEST[0]);
    attack.network.start_peer(HONEST[1]);
    attack
        .until("it is final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == 21)
        })
        .await;
}
