//! A change of the engine reaches one honest peer long before the other.

use super::changes::{deciding_blocks, has_change, request_of};
use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_ledger::governance::{Change, Engines, function};
use e2l_ledger::{Canonical, Role};
use e2l_tests::{TIMEOUT, binary, wait_until};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_without_the_new_engine_runs_until_the_others_have_the_change() {
    let mut fixture = Attack::start_with(&["--finality", "majority", "--lifecycle", "majority"]).await;
    fixture.liar.sign_no_votes();
    let engine = e2l_daemon::engine_of(&binary("e2l-next-peer")).unwrap();
    let mut story = fixture.liar.beginning.clone();
    let mut blocks = Vec::from_iter([ACTOR, HONEST[1]].map(|actor| {
        let peer = fixture.members.identity(actor, Role::Peer, "peer").unwrap();
        let declared = Engines::default().next([engine.clone()]).encode();
        let request = request_of(&fixture, &peer, function::CAN_EXECUTE, declared);
        fixture.liar.continue_story(&mut story, request)
    }));
    let changes = vec![Change::Engine(engine)];
    blocks.extend(deciding_blocks(
        &fixture,
        &mut story,
        HONEST[1],
        changes,
        &[ACTOR],
    ));
    let height = story.height;
    let next = fixture.batch(0);
    blocks.push(fixture.liar.continue_story(&mut story, next));

    let entries = Vec::from_iter(blocks.into_iter().map(Some));
    fixture.liar.append(HONEST[0], entries.clone(), true).await;
    fixture
        .until_one(0, "it has the change", |status| status.applied_height == height)
        .await;
    // A peer that does not wait has stopped by then.
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(fixture.network.is_running(HONEST[0]));
    fixture.liar.append(HONEST[1], entries, true).await;
    wait_until("the other peer has the change", TIMEOUT, || {
        has_change(&fixture, 1).then_some(())
    });
}
