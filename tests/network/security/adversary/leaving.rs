//! A block ends a peer's vote or place, and the leader hides it from somebody. It becomes final all the same.

use super::changes::{decide, decide_as, has_change};
use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_ledger::governance::Change;
use e2l_ledger::{PeerPlace, Role, Signer, SigningKey};
use e2l_tests::TIMEOUT;
use std::time::Duration;

const STAYING: usize = 0;
const LEAVING: usize = 1;

/// Gives the leaving peer a successor at this address.
fn replacement(address: &str) -> Change {
    let peer = PeerPlace {
        name: "successor".to_owned(),
        address: address.to_owned(),
        signing_key: SigningKey::from_seed(&[7; 32]).public_key(),
    };
    let actor = HONEST[LEAVING].to_owned();
    Change::ReplacePeer { actor, peer }
}

async fn becomes_final(attack: &Attack, height: u64) {
    attack
        .until_one(STAYING, "the change is final", |status| {
            status.final_height == height
        })
        .await;
}

/// The leader has the leaving peer execute a change that these actors approve, and goes. That peer is then restarted. Returns the height of
/// the deciding block.
async fn decide_and_restart(attack: &mut Attack, change: Change, approvers: &[&str]) -> u64 {
    attack.liar.sign_no_votes();
    attack.liar.be_silent_to(HONEST[STAYING]);
    // The other peer must not fetch the block or elect a leader before the test has restarted this one.
    attack.cut(true);
    let story = decide(attack, change, approvers).await;
    attack
        .until_one(LEAVING, "it is executed", |status| {
            status.applied_height == story.height
        })
        .await;
    attack.liar.stop().await;
    attack.network.stop_peer(HONEST[LEAVING]);
    attack.cut(false);
    attack.network.start_peer(HONEST[LEAVING]);
    story.height
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_lost_its_vote_hands_that_block_on_after_a_restart() {
    let mut attack = Attack::start("majority").await;
    let loss = Change::Vote {
        actor: HONEST[LEAVING].to_owned(),
        votes: false,
    };
    let height = decide_and_restart(&mut attack, loss, &HONEST).await;
    attack
        .until("the change is final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == height)
        })
        .await;
    assert!(has_change(&attack, STAYING));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_starts_again_and_hands_its_removal_on() {
    let mut attack = Attack::start("majority").await;
    let removal = Change::RemoveActor(HONEST[LEAVING].to_owned());
    let height = decide_and_restart(&mut attack, removal, &[HONEST[STAYING]]).await;
    becomes_final(&attack, height).await;
}

/// The leader hides a change from the leaving peer, endorses nothing, and goes. The change must still become final.
async fn hide_from_leaver(attack: &mut Attack, proposer: &str, changes: Vec<Change>, approvers: &[&str]) {
    attack.liar.sign_no_votes();
    attack.liar.be_silent_to(HONEST[LEAVING]);
    let story = decide_as(attack, proposer, changes, approvers).await;
    attack
        .until_one(STAYING, "it is executed", |status| {
            status.applied_height == story.height
        })
        .await;
    attack.liar.stop().await;
    becomes_final(attack, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_endorses_its_removal_when_one_of_four_is_away() {
    let mut attack = Attack::start_among(&["fourth"], &[]).await;
    let removal = Change::RemoveActor(HONEST[LEAVING].to_owned());
    hide_from_leaver(&mut attack, ACTOR, vec![removal], &[HONEST[STAYING], "fourth"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_peer_endorses_the_block_that_also_revokes_its_key() {
    let mut attack = Attack::start_among(&["fourth"], &[]).await;
    let key = attack
        .members
        .identity(HONEST[LEAVING], Role::Peer, "peer")
        .unwrap();
    let revocation = Change::Revoke([key.certificate().key_digest()].into());
    let changes = vec![replacement("127.0.0.1:1"), revocation];
    hide_from_leaver(
        &mut attack,
        HONEST[LEAVING],
        changes,
        &[ACTOR, HONEST[STAYING], "fourth"],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_peer_stays_while_it_alone_has_its_final_replacement() {
    let mut attack = Attack::start("majority").await;
    attack.liar.be_silent_to(HONEST[STAYING]);
    let heartbeats = attack.liar.heartbeats_to(HONEST[STAYING]);
    let story = decide_as(&attack, HONEST[LEAVING], vec![replacement("127.0.0.1:1")], &[]).await;
    // Longer than a replaced peer lingers.
    tokio::time::sleep(Duration::from_secs(8)).await;
    heartbeats.abort();
    attack.liar.stop().await;
    becomes_final(&attack, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_is_replaced_at_its_address_waits_for_a_voter_that_is_down() {
    let mut attack = Attack::start("majority").await;
    attack.network.stop_peer(HONEST[STAYING]);
    let actor = HONEST[LEAVING];
    let change = replacement(&attack.members.address(actor).unwrap());
    let height = decide_as(&attack, actor, vec![change], &[]).await.height;
    attack
        .until_one(LEAVING, "it is final there", |status| {
            status.final_height == height
        })
        .await;
    attack.liar.stop().await;
    // Longer than a replaced peer lingers.
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert!(attack.network.is_running(actor));
    attack.network.start_peer(HONEST[STAYING]);
    becomes_final(&attack, height).await;
}
