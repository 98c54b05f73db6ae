//! A liar leaves work or votes behind that would burden the others long after it has gone.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::{ACTOR, Story};
use bytes::Bytes;
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::{Call, Envelope, Role, SignedRequest, Signer};
use e2l_tests::{TIMEOUT, event};
use e2l_transport::wire::StatusReply;

/// The next proposal of a story, with a request of the liar's admin.
fn with_request(attack: &Attack, story: &mut Story) -> Bytes {
    let admin = attack.members.identity(ACTOR, Role::Admin, "admin").unwrap();
    let call = Call {
        chaincode: "governance".to_owned(),
        function: "propose".to_owned(),
        argument: story.height.to_le_bytes().to_vec(),
    };
    let request = SignedRequest::sign(attack.members.digest(), 0, [7; 16], 1000, call, &*admin);
    let certificate = admin.certificate().der().to_vec();
    attack
        .liar
        .continue_story(story, (Envelope::Request(request), certificate))
}

/// The next proposal of a story, with a batch of almost 1 MB.
fn with_large_batch(attack: &mut Attack, story: &mut Story) -> Bytes {
    let mut large = event("web", "exec_start");
    large.attributes.insert("note".to_owned(), "x".repeat(200_000));
    let collector = &mut attack.collectors[0];
    let batch = Envelope::Batch(collector.batch(vec![large; 5]));
    let certificate = collector.identity.certificate().der().to_vec();
    attack.liar.continue_story(story, (batch, certificate))
}

/// The liar commits `count` proposals with one message to each peer, and goes. Returns how many became blocks.
///
/// On a busy machine the others can elect a leader before these messages arrive. No block comes of them then, so this tries up to three networks.
async fn executed_of(count: usize, next: impl Fn(&mut Attack, &mut Story) -> Bytes) -> u64 {
    for _ in 0..3 {
        let mut attack = Attack::start("majority").await;
        let mut story = attack.liar.beginning.clone();
        let entries = Vec::from_iter((0..count).map(|_| Some(next(&mut attack, &mut story))));
        let heartbeats = HONEST.map(|actor| attack.liar.heartbeats_to(actor));
        attack.liar.raft.shutdown().await;
        for actor in HONEST {
            attack.liar.append(actor, entries.clone(), true).await;
        }
        heartbeats.iter().for_each(tokio::task::JoinHandle::abort);
        attack.the_honest_go_on(1).await;
        let executed = attack.status(0).await.final_height - 1;
        if executed > 0 {
            return executed;
        }
    }
    0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_leaves_only_a_few_blocks_with_requests_to_execute() {
    // The second peer may have fetched the first one's blocks when its message comes.
    let executed = executed_of(100, |attack, story| with_request(attack, story)).await;
    assert!((4..=8).contains(&executed), "{executed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_leaves_only_some_megabytes_of_batches_to_execute() {
    let executed = executed_of(60, with_large_batch).await;
    assert!((16..=32).contains(&executed), "{executed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_was_away_catches_up_with_many_costly_blocks() {
    let mut attack = Attack::start("majority").await;
    attack.network.stop_peer(HONEST[1]);
    let mut story = attack.liar.beginning.clone();
    for number in 0..80 {
        let proposal = match number < 40 {
            true => with_request(&attack, &mut story),
            false => with_large_batch(&mut attack, &mut story),
        };
        attack.liar.raft.propose(proposal).await.unwrap();
    }
    attack.network.start_peer(HONEST[1]);
    attack
        .until_one(1, "it has them", |status| status.applied_height == 80)
        .await;
    attack.the_honest_go_on(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_gets_only_heartbeats_fetches_the_final_blocks() {
    let mut attack = Attack::start("majority").await;
    attack.liar.be_silent_to(HONEST[1]);
    let heartbeats = attack.liar.heartbeats_to(HONEST[1]);
    let mut story = attack.liar.beginning.clone();
    attack.order(&mut story, 20).await;
    attack
        .until_one(1, "it has them", |status| status.applied_height == 20)
        .await;
    heartbeats.abort();
    attack.the_honest_go_on(1).await;
}

/// While a fetch runs, a peer does not look for blocks that its leader withholds.
#[tokio::test(flavor = "multi_thread")]
async fn an_old_block_that_is_sent_again_and_again_keeps_no_fetch_running() {
    let mut attack = Attack::start("majority").await;
    attack.order(&mut attack.liar.beginning.clone(), 1).await;
    let have_it = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 1);
    attack.until("both have it", TIMEOUT, have_it).await;
    let liar = &attack.liar;
    liar.show_blocks(vec![liar.fetch_block(HONEST[0], 1).await]);
    let pointer = forge::pointer((liar.term(), liar.raft_id), (1_000_000, [7; 32])).unwrap();
    let answer = liar.send(HONEST[1], liar.raft_id, MessageKind::Snapshot, pointer);
    let refusal = tokio::time::timeout(TIMEOUT, answer).await.unwrap().unwrap_err();
    assert!(refusal.message().contains("out of order"), "{refusal}");
    attack.the_honest_go_on(0).await;
}
