//! What a leader that lies leaves behind.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_ledger::{Canonical, PackedProposal, Role, SignedProposal};
use e2l_tests::{TIMEOUT, wait_until};
use e2l_transport::wire::StatusReply;

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_proposal_that_only_one_peer_took_stops_nobody() {
    let mut fixture = Attack::start("majority").await;
    fixture.liar.be_silent_to(HONEST[1]);
    // One peer takes an empty proposal for height 2, which it cannot judge yet, and then block 1. The other one fetches block 1 first.
    let mut story = fixture.liar.beginning.clone();
    story.entry += 1;
    let batch = fixture.batch(0);
    let first = fixture.liar.continue_story(&mut story, batch.clone());
    let second = fixture.liar.sign(&story, story.time_nano, batch);
    let key = fixture.members.identity(ACTOR, Role::Peer, "peer").unwrap();
    let empty = SignedProposal::sign(
        second.header,
        second.certificates[..1].to_vec(),
        Vec::<e2l_ledger::Envelope>::new(),
        &*key,
    );
    fixture
        .liar
        .propose(PackedProposal::pack(&empty).encode().into(), None);
    fixture.liar.propose(first, None);
    let have_it = |all: &[StatusReply; 2]| all.iter().all(|one| one.applied_height == 1);
    fixture.until("both have block 1", TIMEOUT, have_it).await;
    fixture.the_honest_go_on(0).await;
    wait_until("the other peer has taken it too", TIMEOUT, || {
        fixture
            .network
            .peer_log(HONEST[1])
            .contains("a committed proposal is void")
            .then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn the_time_of_a_proposal_is_checked_before_its_turn() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    story.height += 1;
    let batch = fixture.batch(0);
    let late = fixture
        .liar
        .sign(&story, e2l_tests::now_nano() + 3_600_000_000_000, batch);
    fixture
        .liar
        .propose(PackedProposal::pack(&late).encode().into(), None);
    is_refused(&mut fixture, "ahead of this peer's clock").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_block_comes_of_a_batch_whose_calls_the_leader_has_changed() {
    let mut fixture = Attack::start("majority").await;
    let mut batch = fixture.batch(0);
    if let e2l_ledger::Envelope::Batch(batch) = &mut batch.0 {
        batch.calls[0].argument.push(0);
    }
    let payload = fixture
        .liar
        .continue_story(&mut fixture.liar.beginning.clone(), batch);
    fixture.liar.propose(payload, None);
    is_refused(&mut fixture, "other calls than its sender has signed").await;
}

async fn is_refused(fixture: &mut Attack, words: &str) {
    fixture.both_log(words);
    fixture.the_honest_go_on(1).await;
    assert_eq!(fixture.outcome().await.finals, [1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proposal_padded_with_certificates_is_refused_before_its_turn() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    story.height += 1;
    let batch = fixture.batch(0);
    let mut padded = PackedProposal::pack(&fixture.liar.sign(&story, story.time_nano, batch));
    padded.certificates.resize(1000, Vec::new());
    fixture.liar.propose(padded.encode().into(), None);
    is_refused(&mut fixture, "1000 certificates for 1 envelopes").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proposal_far_above_the_newest_block_is_not_taken() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    story.height += 1000;
    let batch = fixture.batch(0);
    fixture
        .liar
        .propose(fixture.liar.continue_story(&mut story, batch), None);
    is_refused(&mut fixture, "above this peer's newest block").await;
}
