//! Every change of the configuration closes a Raft group, and the voters go on in a new one.

use super::is_complete;
use e2l_tests::{Members, Network, SteadyLoad, event, record};

/// A network in which one actor decides alone.
fn start() -> (Network, Members) {
    let network = Network::builder().arguments(&["--lifecycle", "1"]).start();
    let members = Members::of(&network).unwrap();
    (network, members)
}

fn change_limit(network: &Network, actor: &str, milliseconds: usize) {
    let limit = format!("block_timeout_ms={milliseconds}");
    network.run(
        actor,
        &["--timeout", "60s", "proposal", "create", "limits", &limit],
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_in_a_row_lose_and_double_no_event() {
    const CHANGES: usize = 6;
    const EVENTS: u64 = 3000;
    let (network, members) = start();
    network.configure_synthetic(1, 1000.0, EVENTS);
    let mut collector = network.collector(1, &["--source", "synthetic"]);
    let mut load = SteadyLoad::start(&network, &members, "developer").unwrap();
    load.progress(3).await.unwrap();
    for milliseconds in 1..=CHANGES {
        change_limit(&network, "user", milliseconds);
    }
    load.progress(3).await.unwrap();
    assert!(
        collector.wait().unwrap().success(),
        "{}",
        network.collector_log(1)
    );
    let steady = load.stop().await.unwrap();

    members.same_ledgers(&Network::actors(), 1).await.unwrap();
    let anchor = members.anchor();
    e2l_reader::learn_changes(&members.reader("user").unwrap(), &anchor)
        .await
        .unwrap();
    assert_eq!(anchor.count(), 1 + CHANGES);
    let events = network.events("provider");
    is_complete(&events, "collector-1", EVENTS);
    is_complete(&events, "steady", steady);
    network.run("user", &["peer", "audit"]);
}

#[test]
fn a_voter_that_was_down_during_changes_votes_in_the_new_group() {
    let (mut network, _) = start();
    record(&network, 1, "eventdb", event("web", "start"));
    network.kill_peer("user");
    for milliseconds in [1, 2] {
        change_limit(&network, "provider", milliseconds);
    }
    // The one that is left has no majority, so no leader brings the changes.
    network.kill_peer("developer");
    network.start_peer("user");
    record(&network, 1, "eventdb", event("web", "die"));
    let newest = network.json("provider", &["events", "--limit", "1"]);
    assert_eq!(newest[0]["endorsed_by"], serde_json::json!(["provider", "user"]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_changes_are_sent_in_several_answers() {
    const CHANGES: usize = 8;
    let (network, members) = start();
    for change in 0..CHANGES {
        let digests = Vec::from_iter((change..change + 1000).map(|number| format!("{number:064}")));
        let command = ["proposal", "create", "executables"].into_iter();
        network.run(
            "user",
            &Vec::from_iter(command.chain(digests.iter().map(String::as_str))),
        );
    }
    let reader = members.reader("user").unwrap();
    let first = reader.config_changes(0, 0).await.unwrap().changes;
    let bytes: usize = first.iter().map(|change| change.len()).sum();
    assert!(first.len() < CHANGES && bytes < 200_000, "{bytes} bytes");
    let anchor = members.anchor();
    e2l_reader::learn_changes(&reader, &anchor).await.unwrap();
    assert_eq!(anchor.count(), 1 + CHANGES);
}
