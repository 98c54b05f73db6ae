//! A block ends a peer's place or key, and cannot become final without that peer. The others talk to it until then, and no longer.

use super::leaving::{LEAVING, STAYING, decide, decide_as, deciding_blocks, has_change};
use super::malicious_peer::{ACTOR, Story, now_nano};
use super::stage::{HONEST, Stage};
use super::unprovable::{endorsement_of, tell};
use e2l_client::wire::{ForwardRequest, StandingRequest, StatusReply};
use e2l_identity::{Identity, Validity};
use e2l_ledger::governance::Change;
use e2l_ledger::{Canonical, Digest, Endorsement, PackedProposal, PeerPlace, Role, Signer, Vote};
use e2l_tests::{PATIENCE, said, wait_until};
use std::time::Duration;

fn replacement() -> Change {
    let peer = PeerPlace {
        name: "successor".to_owned(),
        address: "127.0.0.1:1".to_owned(),
    };
    let actor = HONEST[LEAVING].to_owned();
    Change::ReplacePeer { actor, peer }
}

pub fn revocation(key: &Identity) -> Change {
    Change::Revoke([key.certificate().key_digest()].into())
}

async fn becomes_final(stage: &Stage, height: u64) {
    stage
        .until_one(STAYING, "the change is final", |status| {
            status.final_height == height
        })
        .await;
}

/// The leader hides a change from the leaving peer, endorses nothing, and goes. The change must still become final.
async fn hide_from_leaver(stage: &mut Stage, proposer: &str, changes: Vec<Change>, approvers: &[&str]) {
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(HONEST[LEAVING]);
    let story = decide_as(stage, proposer, changes, approvers).await;
    wait_until("it is executed", PATIENCE, || {
        has_change(stage, STAYING).then_some(())
    });
    // The old voters could still elect a leader for 2 s.
    tokio::time::sleep(Duration::from_secs(3)).await;
    stage.liar.stop().await;
    becomes_final(stage, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_endorses_its_removal_when_one_of_four_is_away() {
    let mut stage = Stage::set_among(&["fourth"], &[]).await;
    let removal = Change::RemoveActor(HONEST[LEAVING].to_owned());
    hide_from_leaver(&mut stage, ACTOR, vec![removal], &[HONEST[STAYING], "fourth"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_peer_endorses_the_block_that_also_revokes_its_key() {
    let mut stage = Stage::set_among(&["fourth"], &[]).await;
    let key = stage
        .members
        .identity(HONEST[LEAVING], Role::Peer, "peer")
        .unwrap();
    let changes = vec![replacement(), revocation(&key)];
    hide_from_leaver(
        &mut stage,
        HONEST[LEAVING],
        changes,
        &[ACTOR, HONEST[STAYING], "fourth"],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_peer_stays_while_it_alone_has_its_final_replacement() {
    let mut stage = Stage::set("majority").await;
    stage.liar.be_silent_to(HONEST[STAYING]);
    let heartbeats = stage.liar.heartbeats_to(HONEST[STAYING]);
    let story = decide_as(&stage, HONEST[LEAVING], vec![replacement()], &[]).await;
    // Longer than a replaced peer lingers.
    tokio::time::sleep(Duration::from_secs(8)).await;
    heartbeats.abort();
    stage.liar.stop().await;
    becomes_final(&stage, story.height).await;
    wait_until("it stops", PATIENCE, || {
        (!stage.network.is_running(HONEST[LEAVING])).then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_key_can_endorse_its_revocation_and_nothing_after_it() {
    let stage = Stage::set("all").await;
    let (liar, honest) = (&stage.liar, HONEST[STAYING]);
    liar.sign_no_votes();
    let height = decide(&stage, revocation(&liar.identity), &HONEST).await.height;
    let endorsement = endorsement_of(&stage, honest, height);
    let forwarded = liar.stub(honest).forward(ForwardRequest::default()).await;
    assert!(forwarded.unwrap_err().message().contains("revoked"));
    // If these counted, they would convict the key's holder.
    for byte in [7, 8] {
        tell(
            &stage,
            honest,
            &liar.identity,
            &false_endorsement(&stage, height + 1, byte),
        )
        .await;
    }
    tell(&stage, honest, &liar.identity, &endorsement).await;
    becomes_final(&stage, height).await;
    assert!(liar.stub(honest).standing(StandingRequest {}).await.is_err());
    stage.nobody_is_convicted();
}

fn false_endorsement(stage: &Stage, height: u64, byte: u8) -> Vote {
    Vote::Endorsement(Endorsement {
        network: stage.members.digest(),
        height,
        header: Digest([byte; 32]),
    })
}

/// Asserts that the leaving peer does not execute the block after a change, although the other peer has.
async fn stays_at(stage: &Stage, change: u64) {
    endorsement_of(stage, HONEST[STAYING], change + 1);
    // Time to execute what Raft has committed.
    tokio::time::sleep(Duration::from_secs(4)).await;
    stage
        .until_one(LEAVING, "it has the change", |status| {
            status.applied_height >= change
        })
        .await;
    assert_eq!(stage.status(LEAVING).await.applied_height, change);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_whose_key_is_revoked_executes_the_next_block_when_it_has_a_new_key() {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let key = stage
        .members
        .identity(HONEST[LEAVING], Role::Peer, "peer")
        .unwrap();
    let mut story = decide(&stage, revocation(&key), &HONEST).await;
    stage.order(&mut story, 1).await;
    stays_at(&stage, story.height - 1).await;
    stage.renew_peer(
        HONEST[LEAVING],
        Validity::days(time::OffsetDateTime::now_utc(), 1),
    );
    endorsement_of(&stage, HONEST[LEAVING], story.height);
}

/// The leaving peer's key is revoked, and that is final. Only the liar still answers that peer. Its Raft sends that peer nothing more.
async fn revoked_and_alone() -> (Stage, Story) {
    let stage = Stage::set("majority").await;
    let key = stage
        .members
        .identity(HONEST[LEAVING], Role::Peer, "peer")
        .unwrap();
    let story = decide(&stage, revocation(&key), &HONEST).await;
    stage.both_finalize(story.height).await;
    stage.liar.be_silent_to(HONEST[LEAVING]);
    (stage, story)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_whose_key_is_revoked_still_waits_after_it_has_fetched_a_block() {
    let (mut stage, mut story) = revoked_and_alone().await;
    let entry = story.entry;
    let blocks = [stage.batch(0), stage.batch(0)].map(|batch| stage.liar.continue_story(&mut story, batch));
    let fetched = story.height - 1;
    stage.liar.raft.propose(blocks[0].clone()).await.unwrap();
    becomes_final(&stage, fetched).await;
    stage
        .liar
        .show_blocks(vec![stage.liar.fetch_block(HONEST[STAYING], fetched).await]);
    stage
        .until_one(LEAVING, "it has fetched it", |status| {
            status.applied_height == fetched
        })
        .await;
    stage.liar.raft.propose(blocks[1].clone()).await.unwrap();
    stage
        .liar
        .append_after(entry, HONEST[LEAVING], blocks.map(Some).into(), true)
        .await;
    stays_at(&stage, fetched).await;
    let alarms = stage.status(LEAVING).await.alarms;
    assert!(
        alarms
            .iter()
            .any(|alarm| alarm.message.contains("e2l cert renew")),
        "{alarms:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_is_replaced_at_its_address_waits_for_a_voter_that_is_down() {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[STAYING]);
    let actor = HONEST[LEAVING];
    let peer = PeerPlace {
        name: "successor".to_owned(),
        address: stage.members.address(actor).unwrap(),
    };
    let change = Change::ReplacePeer {
        actor: actor.to_owned(),
        peer,
    };
    let height = decide_as(&stage, actor, vec![change], &[]).await.height;
    stage
        .until_one(LEAVING, "it is final there", |status| {
            status.final_height == height
        })
        .await;
    stage.liar.stop().await;
    // Longer than a replaced peer lingers.
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert!(stage.network.is_running(actor));
    stage.network.start_peer(HONEST[STAYING]);
    becomes_final(&stage, height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn e2l_gives_no_successor_an_address_that_the_old_peer_would_keep() {
    let mut stage = Stage::set("majority").await;
    stage.liar.stop().await;
    let address = stage.members.address(HONEST[LEAVING]).unwrap();
    let output = stage.network.e2l(
        HONEST[LEAVING],
        &["peer", "replace", "--name", "successor", "--address", &address],
    );
    assert!(said(&output).contains("another port"), "{}", said(&output));
    assert_eq!(stage.status(LEAVING).await.applied_height, 0);
}

fn waits_for_key(status: &e2l_client::wire::StatusReply) -> bool {
    status
        .alarms
        .iter()
        .any(|alarm| alarm.message.contains("blocks wait"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_executes_a_block_that_is_dated_after_its_certificate_when_it_has_a_new_one() {
    let (mut stage, actor) = (Stage::set("majority").await, HONEST[LEAVING]);
    let days = |days| Validity::days(time::OffsetDateTime::now_utc(), days);
    // With `--accept-time` the test need not hit the last seconds of the certificate.
    let late = now_nano() + 2 * 86_400 * 1_000_000_000;
    stage.network.stop_peer(actor);
    stage.renew_peer(actor, days(1));
    let accepting = ["--accept-time", &e2l_reader::rfc3339(late)];
    stage.network.try_start_peer(actor, &accepting).unwrap();
    stage.liar.others_vote().await;
    stage.liar.sign_no_votes();
    let batch = stage.batch(0);
    let block = PackedProposal::pack(&stage.liar.sign(&stage.liar.beginning, late, batch));
    stage
        .liar
        .append(actor, vec![Some(block.encode().into())], true)
        .await;
    stage
        .until_one(LEAVING, "it executes the block or waits", |status| {
            status.applied_height > 0 || waits_for_key(status)
        })
        .await;
    stage.renew_peer(actor, days(3));
    endorsement_of(&stage, actor, 1);
    stage.network.stop_peer(actor);
    stage.network.start_peer(actor);
    assert!(!stage.network.peer_log(actor).contains("neither endorsed"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unendorsed_change_is_provable_by_a_replacement_that_revokes_an_endorser() {
    let stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let (actor, address) = (ACTOR.to_owned(), "127.0.0.1:1".to_owned());
    let labels = Change::Labels(["team".to_owned()].into());
    let key = stage
        .members
        .identity(HONEST[LEAVING], Role::Peer, "peer")
        .unwrap();
    let peer = PeerPlace {
        name: "successor".to_owned(),
        address,
    };
    // The two honest actors stay, so both must endorse.
    let changes = vec![Change::ReplacePeer { actor, peer }, revocation(&key)];
    let mut story = stage.liar.beginning.clone();
    for changes in [vec![labels], changes] {
        let entry = story.entry;
        let blocks = deciding_blocks(&stage, &mut story, ACTOR, changes, &HONEST);
        for actor in HONEST {
            let blocks = blocks.iter().cloned().map(Some).collect();
            stage.liar.append_after(entry, actor, blocks, true).await;
        }
        let executed = |all: &[StatusReply; 2]| all.iter().all(|one| one.applied_height == story.height);
        stage.until("both have executed it", PATIENCE, executed).await;
    }
    becomes_final(&stage, story.height).await;
    stage.network.run(HONEST[STAYING], &["proposal", "list"]);
}
