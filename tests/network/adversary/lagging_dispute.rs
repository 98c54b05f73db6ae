//! A false acknowledgement reaches a peer whose final height is old. The dispute must end, although the network has changed since.

use super::leaving::decide_as;
use super::malicious_peer::ACTOR;
use super::stage::{HONEST, Stage};
use super::two_faced::dispute_first_block;
use super::unprovable::{add_authority, endorsement_of, tell};
use e2l_identity::Validity;
use e2l_ledger::governance::Change;

/// Makes a height final at the second honest peer, and disputes the first block at the first one.
async fn leave_first_peer_behind(stage: &Stage, height: u64) {
    let [endorsement, _] = HONEST.map(|actor| endorsement_of(stage, actor, height));
    dispute_first_block(stage).await;
    tell(stage, HONEST[1], &stage.liar.identity, &endorsement).await;
    stage
        .until_one(1, "it is final", |status| status.final_height == height)
        .await;
    assert_eq!(stage.status(0).await.final_height, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dispute_ends_although_a_voter_of_the_final_height_has_left() {
    let mut stage = Stage::set_among(&["fourth"], &[]).await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer("fourth");
    let removal = Change::RemoveActor("fourth".to_owned());
    let mut story = decide_as(&stage, ACTOR, vec![removal], &HONEST).await;
    leave_first_peer_behind(&stage, story.height).await;
    stage.order(&mut story, 1).await;
    stage
        .until_one(0, "it goes on", |status| status.final_height == story.height)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dispute_ends_although_the_other_honest_peer_has_a_new_authority() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.cut(true);
    let (authority, mut story) = add_authority(&stage, HONEST[1]).await;
    leave_first_peer_behind(&stage, story.height).await;
    stage.liar.trust(HONEST[1], &authority);
    stage.network.stop_peer(HONEST[1]);
    stage.renew_peer_by(
        &authority,
        HONEST[1],
        Validity::days(time::OffsetDateTime::now_utc(), 1),
    );
    stage.network.start_peer(HONEST[1]);
    stage.order(&mut story, 1).await;
    stage.cut(false);
    stage
        .until_one(0, "it goes on", |status| status.final_height == story.height)
        .await;
}
