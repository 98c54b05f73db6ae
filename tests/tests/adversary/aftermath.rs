//! What a leader that lies leaves behind, and how the others get rid of it.

use super::malicious_peer::ACTOR;
use super::stage::{HONEST, Stage};
use e2l_client::wire::StatusReply;
use e2l_ledger::{Canonical, PackedProposal, Role, SignedProposal};
use e2l_tests::{PATIENCE, event, wait_until};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_proposal_that_only_one_peer_took_stops_nobody() {
    let mut stage = Stage::set("majority").await;
    stage.liar.be_silent_to(HONEST[1]);
    // One peer takes an empty proposal for height 2, which it cannot judge yet, and then block 1. The other one fetches block 1 first.
    let mut story = stage.liar.beginning.clone();
    let batch = stage.batch(0);
    let first = stage.liar.continue_story(&mut story, batch.clone());
    let second = stage.liar.sign(&story, story.time_nano, batch);
    let key = stage.members.identity(ACTOR, Role::Peer, "peer").unwrap();
    let empty = SignedProposal::sign(
        second.header,
        second.certificates[..1].to_vec(),
        Vec::<e2l_ledger::Envelope>::new(),
        &*key,
    );
    stage
        .liar
        .propose(PackedProposal::pack(&empty).encode().into(), None);
    stage.liar.propose(first, None);
    let have_it = |all: &[StatusReply; 2]| all.iter().all(|one| one.applied_height == 1);
    stage.until("both have block 1", PATIENCE, have_it).await;
    stage.the_honest_go_on(0).await;
    wait_until("the other peer has taken it too", PATIENCE, || {
        stage
            .network
            .peer_log(HONEST[1])
            .contains("a committed proposal is void")
            .then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn the_time_of_a_proposal_is_checked_although_the_rest_cannot_be_yet() {
    let mut stage = Stage::set("majority").await;
    let mut story = stage.liar.beginning.clone();
    story.height += 1;
    let batch = stage.batch(0);
    let late = stage.liar.sign(&story, 7_000_000_000_000_000_000, batch);
    stage
        .liar
        .propose(PackedProposal::pack(&late).encode().into(), None);
    is_refused(&mut stage, "ahead of this peer's clock").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_peers_go_on_without_a_leader_that_has_split_them() {
    let mut stage = Stage::set("majority").await;
    let [one, other] = [0, 1].map(|collector| {
        let batch = stage.batch(collector);
        stage
            .liar
            .continue_story(&mut stage.liar.beginning.clone(), batch)
    });
    stage.liar.propose(one, Some((HONEST[1], other)));
    let is_split = |one: &StatusReply| one.alarms.iter().any(|alarm| alarm.contains("--accept-dispute"));
    stage
        .until("finality stops", PATIENCE, |all| all.iter().all(is_split))
        .await;
    for actor in HONEST {
        stage.network.stop_peer(actor);
    }
    let mistyped = stage.network.try_start_peer(HONEST[0], &["--without", "nobody"]);
    assert!(mistyped.unwrap_err().contains("is not another actor"));
    // As docs/operations/recovery.md says. The liar still runs.
    stage
        .network
        .try_start_peer(HONEST[0], &["--accept-dispute", "1", "--without", ACTOR])
        .unwrap();
    let data = stage
        .network
        .root()
        .join("actors")
        .join(HONEST[1])
        .join("peer/data");
    std::fs::create_dir_all(data.join("damaged")).unwrap();
    std::fs::rename(data.join("ledger"), data.join("damaged/0-ledger")).unwrap();
    stage
        .network
        .try_start_peer(HONEST[1], &["--rejoin", "--without", ACTOR])
        .unwrap();
    let submitted = stage.collectors[0].submit(vec![event("web", "die")]);
    tokio::time::timeout(Duration::from_secs(90), submitted)
        .await
        .unwrap()
        .unwrap();
    stage.the_honest_go_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_block_comes_of_a_batch_whose_calls_the_leader_has_changed() {
    let mut stage = Stage::set("majority").await;
    let mut batch = stage.batch(0);
    if let e2l_ledger::Envelope::Batch(batch) = &mut batch.0 {
        batch.calls[0].argument.push(0);
    }
    let payload = stage
        .liar
        .continue_story(&mut stage.liar.beginning.clone(), batch);
    stage.liar.propose(payload, None);
    is_refused(&mut stage, "other calls than its sender has signed").await;
}

async fn is_refused(stage: &mut Stage, words: &str) {
    for actor in HONEST {
        wait_until("it is refused", PATIENCE, || {
            stage.network.peer_log(actor).contains(words).then_some(())
        });
    }
    stage.the_honest_go_on(1).await;
    assert_eq!(stage.outcome().await.finals, [1, 1]);
}
