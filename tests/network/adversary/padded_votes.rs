//! A liar pads its votes, so that peers take long to show them to each other over a slow line.

use super::malicious_peer::ACTOR;
use super::stage::{HONEST, Stage};
use super::two_faced::{dispute_first_block, of_other_chain, passed_on};
use super::unprovable::tell;
use bytes::Bytes;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, Role, Vote};
use e2l_tests::{Line, PATIENCE, Relay, wait_until};
use std::time::Duration;

/// Bytes a second of the line: 320 kbit/s.
const RATE: u64 = 40_000;
const CERTIFICATE_BYTES: usize = 8_000;

/// Orders so many blocks. Then the first real peer calls the test's peer over a slow line.
async fn with_slow_line(blocks: u64) -> (Stage, Relay) {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.order(&mut stage.liar.beginning.clone(), blocks).await;
    stage
        .until_one(0, "they are final", |status| status.final_height == blocks)
        .await;
    let line = Line {
        rate: RATE,
        ..Line::LONG
    };
    let relay = Relay::to(stage.members.address(ACTOR).unwrap(), line).await;
    let address = &relay.address;
    let moved =
        format!("[[moved]]\nactor = {ACTOR:?}\nname = \"peer\"\naddress = {address:?}\nuntil_height = 100");
    stage.network.stop_peer(HONEST[0]);
    stage
        .network
        .configure_peer(HONEST[0], |settings| format!("{settings}\n{moved}\n"));
    stage.network.start_peer(HONEST[0]);
    (stage, relay)
}

/// Votes that take the line so many seconds.
fn padding(stage: &Stage, seconds: u64) -> Vec<Bytes> {
    let vote = passed_on(of_other_chain(stage, 1), &stage.liar.identity);
    let mut vote = Signed::<Vote>::decode(&vote).unwrap();
    vote.certificate = vec![0; CERTIFICATE_BYTES];
    vec![vote.encode().into(); (seconds * RATE) as usize / CERTIFICATE_BYTES]
}

/// The roles are swapped here: the test's peer stands on the other chain, and the second real peer's actor has endorsed both.
#[tokio::test(flavor = "multi_thread")]
async fn padded_votes_on_a_slow_line_hide_no_fork() {
    let (stage, relay) = with_slow_line(1).await;
    let key = stage.members.identity(HONEST[1], Role::Peer, "peer").unwrap();
    let mut shown = padding(&stage, 6);
    shown.push(passed_on(of_other_chain(&stage, 1), &key));
    stage.liar.show_votes(shown);
    dispute_first_block(&stage).await;
    // A dispute can end after 20 s, and one more answer.
    wait_until("the line has carried answers for 30 s", 2 * PATIENCE, || {
        (relay.answered_bytes() > 30 * RATE).then_some(())
    });
    let alarms = stage.status(0).await.alarms.concat();
    assert!(alarms.contains("--accept-dispute"), "{alarms}");
}

#[tokio::test(flavor = "multi_thread")]
async fn questions_about_false_votes_leave_most_of_a_slow_line_free() {
    let (stage, relay) = with_slow_line(8).await;
    stage.liar.show_votes(padding(&stage, 2));
    let before = relay.answered_bytes();
    for height in 1..=8 {
        let vote = of_other_chain(&stage, height);
        tell(&stage, HONEST[0], &stage.liar.identity, &vote).await;
    }
    wait_until("it has asked once", PATIENCE, || {
        (relay.answered_bytes() > before + 2 * RATE).then_some(())
    });
    // A busy machine can only lower the number of bytes.
    let before = relay.answered_bytes();
    tokio::time::sleep(Duration::from_secs(10)).await;
    let bytes = relay.answered_bytes() - before;
    assert!(bytes < 10 * RATE / 3, "{bytes} bytes in 10 s");
}
