//! Five voters can lose two peers at once if a majority makes a block final.

use super::proposal;
use e2l_tests::{Members, Network, TIMEOUT, event, free_ports, wait_until};

const LOST: [&str; 2] = ["fourth", "fifth"];

/// Five voters with one block, of which two are stopped.
async fn without_two() -> Network {
    let addresses = free_ports::<2>()
        .map(|port| format!("127.0.0.1:{port}"))
        .join(",");
    let further = [
        "--actors",
        &LOST.join(","),
        "--addresses",
        &addresses,
        "--finality",
        "majority",
    ];
    let mut network = Network::builder().arguments(&further).create();
    LOST.iter().for_each(|actor| network.start_peer(actor));
    network.start_peers();
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    collector.submit(vec![event("web", "start")]).await.unwrap();
    LOST.iter().for_each(|actor| network.stop_peer(actor));
    network
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn two_actors_that_are_gone_are_removed_together() {
    let network = without_two().await;
    network.decide(&["peer", "remove", LOST[0], LOST[1]]);
    let peers = network.json("user", &["status", "peers"]);
    assert_eq!(peers.as_array().unwrap().len(), 3, "{peers}");
    network.decide(&["proposal", "create", "labels", "team"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_new_peer_counts_the_endorsements_of_the_one_that_it_replaces() {
    let mut network = without_two().await;
    let config = Members::of(&network).unwrap().config().clone();
    let address = &config.actor("user").unwrap().peer.as_ref().unwrap().address;
    // Only three endorse this block, and the old peer is one of them.
    proposal(&network.replace_peer("user", "peer-2", address));
    wait_until("the old peer stops", TIMEOUT, || {
        (!network.is_running("user")).then_some(())
    });
    network.replace_peer_files("user", "peer-2");
    network.start_peer("user");
    network.run(
        "provider",
        &["--timeout", "60s", "proposal", "create", "labels", "team"],
    );
    network.wait_for_agreement(3);
}
