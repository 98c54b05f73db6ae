//! A liar leaves work or votes behind that would burden the others long after it has gone.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::{ACTOR, Story};
use bytes::Bytes;
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::{Call, Envelope, Role, SignedRequest, Signer};
use e2l_tests::{TIMEOUT, event};
use e2l_transport::wire::StatusReply;

/// The next proposal of a story, with a request of the liar's admin.
fn with_request(fixture: &Attack, story: &mut Story) -> Bytes {
    let admin = fixture.members.identity(ACTOR, Role::Admin, "admin").unwrap();
    let call = Call {
        chaincode: "governance".to_owned(),
        function: "propose".to_owned(),
        argument: story.height.to_le_bytes().to_vec(),
    };
    let request = SignedRequest::sign(fixture.members.digest(), 0, [7; 16], 1000, call, &*admin);
    let certificate = admin.certificate().der().to_vec();
    fixture
        .liar
        .continue_story(story, (Envelope::Request(request), certificate))
}

/// The next proposal of a story, with a batch of almost 1 MB.
fn with_large_batch(fixture: &mut Attack, story: &mut Story) -> Bytes {
    let mut large = event("web", "exec_start");
    large.attributes.insert("note".to_owned(), "x".repeat(200_000));
    let collector = &mut fixture.collectors[0];
    let batch = Envelope::Batch(collector.batch(vec![large; 5]));
    let certificate = collector.identity.certificate().der().to_vec();
    fixture.liar.continue_story(story, (batch, certificate))
}

/// The liar commits `count` proposals with one message to each peer, and goes. Returns how many became blocks.
///
/// On a busy machine the others can elect a leader before these messages arrive. No block comes of them then, so this tries up to three networks.
async fn executed_of(count: usize, next: impl Fn(&mut Attack, &mut Story) -> Bytes) -> u64 {
    for _ in 0..3 {
        let mut fixture = Attack::start("majority").await;
        let mut story = fixture.liar.beginning.clone();
        let entries = Vec::from_iter((0..count).map(|_| Some(next(&mut fixture, &mut story))));
        let heartbeats = HONEST.map(|actor| fixture.liar.heartbeats_to(actor));
        fixture.liar.raft.shutdown().await;
        for actor in HONEST {
            fixture.liar.append(actor, entries.clone(), true).await;
        }
        heartbeats.iter().for_each(tokio::task::JoinHandle::abort);
        fixture.the_honest_go_on(1).await;
        let executed = fixture.status(0).await.final_height - 1;
        if executed > 0 {
            return executed;
        }
    }
    0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_leaves_only_a_few_blocks_with_requests_to_execute() {
    // The second peer may have fetched the first one's blocks when its message comes.
    let executed = executed_of(100, |fixture, story| with_request(fixture, story)).await;
    assert!((4..=8).contains(&executed), "{executed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_leaves_only_some_megabytes_of_batches_to_execute() {
    let executed = executed_of(60, with_large_batch).await;
    assert!((16..=32).contains(&executed), "{executed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_was_away_catches_up_with_many_costly_blocks() {
    let mut fixture = Attack::start("majority").await;
    fixture.network.stop_peer(HONEST[1]);
    let mut story = fixture.liar.beginning.clone();
    for number in 0..80 {
        let proposal = match number < 40 {
            true => with_request(&fixture, &mut story),
            false => with_large_batch(&mut fixture, &mut story),
        };
        fixture.liar.raft.propose(proposal).await.unwrap();
    }
    fixture.network.start_peer(HONEST[1]);
    fixture
        .until_one(1, "it has them", |status| status.applied_height == 80)
        .await;
    fixture.the_honest_go_on(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_gets_only_heartbeats_fetches_the_final_blocks() {
    let mut fixture = Attack::start("majority").await;
    fixture.liar.be_silent_to(HONEST[1]);
    let heartbeats = fixture.liar.heartbeats_to(HONEST[1]);
    let mut story = fixture.liar.beginning.clone();
    fixture.order(&mut story, 20).await;
    fixture
        .until_one(1, "it has them", |status| status.applied_height == 20)
        .await;
    heartbeats.abort();
    fixture.the_honest_go_on(1).await;
}

/// While a fetch runs, a peer does not look for blocks that its leader withholds.
#[tokio::test(flavor = "multi_thread")]
async fn an_old_block_that_is_sent_again_and_again_keeps_no_fetch_running() {
    let mut fixture = Attack::start("majority").await;
    fixture.order(&mut fixture.liar.beginning.clone(), 1).await;
    let have_it = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 1);
    fixture.until("both have it", TIMEOUT, have_it).await;
    let liar = &fixture.liar;
    liar.show_blocks(vec![liar.fetch_block(HONEST[0], 1).await]);
    let pointer = forge::pointer((liar.term(), liar.raft_id), (1_000_000, [7; 32])).unwrap();
    let answer = liar.send(HONEST[1], liar.raft_id, MessageKind::Snapshot, pointer);
    let refusal = tokio::time::timeout(TIMEOUT, answer).await.unwrap().unwrap_err();
    assert!(refusal.message().contains("out of order"), "{refusal}");
    fixture.the_honest_go_on(0).await;
}
