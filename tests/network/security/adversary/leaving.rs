//! A block ends a peer's vote or place, and the leader hides it from somebody. It becomes final all the same.

use super::changes::{decide, decide_as, has_change};
use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_ledger::governance::Change;
use e2l_ledger::{NewPeer, Role, Signer, SigningKey};
use e2l_tests::TIMEOUT;
use std::time::Duration;

const STAYING: usize = 0;
const LEAVING: usize = 1;

/// Gives the leaving peer a successor at this address.
fn replacement(address: &str) -> Change {
    let peer = NewPeer {
        name: "successor".to_owned(),
        address: address.to_owned(),
        signing_key: SigningKey::from_seed(&[7; 32]).public_key(),
    };
    let actor = HONEST[LEAVING].to_owned();
    Change::ReplacePeer { actor, peer }
}

async fn becomes_final(fixture: &Attack, height: u64) {
    fixture
        .until_one(STAYING, "the change is final", |status| {
            status.final_height == height
        })
        .await;
}

/// The leader has the leaving peer execute a change that these actors approve, and goes. That peer is then restarted. Returns the height of
/// the deciding block.
async fn decide_and_restart(fixture: &mut Attack, change: Change, approvers: &[&str]) -> u64 {
    fixture.liar.sign_no_votes();
    fixture.liar.be_silent_to(HONEST[STAYING]);
    // The other peer must not fetch the block or elect a leader before the test has restarted this one.
    fixture.cut(true);
    let story = decide(fixture, change, approvers).await;
    fixture
        .until_one(LEAVING, "it is executed", |status| {
            status.applied_height == story.height
        })
        .await;
    fixture.liar.stop().await;
    fixture.network.stop_peer(HONEST[LEAVING]);
    fixture.cut(false);
    fixture.network.start_peer(HONEST[LEAVING]);
    story.height
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_lost_its_vote_hands_that_block_on_after_a_restart() {
    let mut fixture = Attack::start("majority").await;
    let loss = Change::Vote {
        actor: HONEST[LEAVING].to_owned(),
        votes: false,
    };
    let height = decide_and_restart(&mut fixture, loss, &HONEST).await;
    fixture
        .until("the change is final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == height)
        })
        .await;
    assert!(has_change(&fixture, STAYING));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_starts_again_and_hands_its_removal_on() {
    let mut fixture = Attack::start("majority").await;
    let removal = Change::RemoveActor(HONEST[LEAVING].to_owned());
    let height = decide_and_restart(&mut fixture, removal, &[HONEST[STAYING]]).await;
    becomes_final(&fixture, height).await;
}

/// The leader hides a change from the leaving peer, endorses nothing, and goes. The change must still become final.
async fn hide_from_leaver(fixture: &mut Attack, proposer: &str, changes: Vec<Change>, approvers: &[&str]) {
    fixture.liar.sign_no_votes();
    fixture.liar.be_silent_to(HONEST[LEAVING]);
    let story = decide_as(fixture, proposer, changes, approvers).await;
    fixture
        .until_one(STAYING, "it is executed", |status| {
            status.applied_height == story.height
        })
        .await;
    fixture.liar.stop().await;
    becomes_final(fixture, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_endorses_its_removal_when_one_of_four_is_away() {
    let mut fixture = Attack::start_among(&["fourth"], &[]).await;
    let removal = Change::RemoveActor(HONEST[LEAVING].to_owned());
    hide_from_leaver(&mut fixture, ACTOR, vec![removal], &[HONEST[STAYING], "fourth"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_peer_endorses_the_block_that_also_revokes_its_key() {
    let mut fixture = Attack::start_among(&["fourth"], &[]).await;
    let key = fixture
        .members
        .identity(HONEST[LEAVING], Role::Peer, "peer")
        .unwrap();
    let revocation = Change::Revoke([key.certificate().key_digest()].into());
    let changes = vec![replacement("127.0.0.1:1"), revocation];
    hide_from_leaver(
        &mut fixture,
        HONEST[LEAVING],
        changes,
        &[ACTOR, HONEST[STAYING], "fourth"],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_peer_stays_while_it_alone_has_its_final_replacement() {
    let mut fixture = Attack::start("majority").await;
    fixture.liar.be_silent_to(HONEST[STAYING]);
    let heartbeats = fixture.liar.heartbeats_to(HONEST[STAYING]);
    let story = decide_as(&fixture, HONEST[LEAVING], vec![replacement("127.0.0.1:1")], &[]).await;
    // Longer than a replaced peer lingers.
    tokio::time::sleep(Duration::from_secs(8)).await;
    heartbeats.abort();
    fixture.liar.stop().await;
    becomes_final(&fixture, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_is_replaced_at_its_address_waits_for_a_voter_that_is_down() {
    let mut fixture = Attack::start("majority").await;
    fixture.network.stop_peer(HONEST[STAYING]);
    let actor = HONEST[LEAVING];
    let change = replacement(&fixture.members.address(actor).unwrap());
    let height = decide_as(&fixture, actor, vec![change], &[]).await.height;
    fixture
        .until_one(LEAVING, "it is final there", |status| {
            status.final_height == height
        })
        .await;
    fixture.liar.stop().await;
    // Longer than a replaced peer lingers.
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert!(fixture.network.is_running(actor));
    fixture.network.start_peer(HONEST[STAYING]);
    becomes_final(&fixture, height).await;
}
