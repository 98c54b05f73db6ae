//! Clocks that jump.

use e2l_tests::{HostClock, Members, Network, TIMEOUT, event, now_nano, wait_until};
use std::collections::BTreeMap;

const HOUR: i64 = 3_600;

fn with_clocks() -> (Network, BTreeMap<&'static str, HostClock>) {
    let clocks = BTreeMap::from(Network::actors().map(|actor| (actor, HostClock::new())));
    let mut network = Network::builder().create();
    for (actor, clock) in &clocks {
        network.start_peer_with_clock(actor, clock);
    }
    (network, clocks)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_clock_is_ahead_signs_no_proposal() {
    let (network, clocks) = with_clocks();
    let leader = network.wait_for_leader();
    let mut collector = Members::of(&network).unwrap().collector(1, &leader).unwrap();
    collector.submit(vec![event("before", "start")]).await.unwrap();
    clocks[&*leader].set(HOUR);
    wait_until("it knows", TIMEOUT, || {
        network
            .peer_log(&leader)
            .contains("synchronise the clocks")
            .then_some(())
    });
    collector.submit(vec![event("after", "start")]).await.unwrap();
    for actor in Network::actors() {
        assert!(
            !network.peer_log(actor).contains("ahead of this peer's clock"),
            "{actor} was sent one"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_majority_whose_clocks_were_a_day_ahead_goes_on_when_they_are_right_again() {
    let (mut network, clocks) = with_clocks();
    let leader = network.wait_for_leader();
    let members = Members::of(&network).unwrap();
    let mut collector = members.collector(1, &leader).unwrap();
    collector.submit(vec![event("before", "start")]).await.unwrap();

    // The third does not believe the two.
    let right = clocks.keys().copied().find(|actor| *actor != leader).unwrap();
    let set = |seconds| {
        let wrong = clocks.iter().filter(|(actor, _)| **actor != right);
        wrong.for_each(|(_, clock)| clock.set(seconds));
    };
    set(24 * HOUR);
    collector.submit(vec![event("tomorrow", "start")]).await.unwrap();
    // The leader resigns if it has not yet heard of the other wrong clock. The third peer may then have been elected.
    if network.wait_for_leader() == right {
        network.kill_peer(right);
        collector.submit(vec![event("without", "start")]).await.unwrap();
        network.start_peer_with_clock(right, &clocks[right]);
    }
    collector.submit(vec![event("still", "start")]).await.unwrap();
    let ahead = members.reader(&leader).unwrap().status().await.unwrap();
    assert!(ahead.time_nano > now_nano() + 23 * HOUR * 1_000_000_000);

    set(0);
    let after = collector.submit(vec![event("after", "start")]).await.unwrap();
    // The third peer is not left behind.
    members.settled(&Network::actors(), after.height).await.unwrap();
    let now = members.reader(&leader).unwrap().status().await.unwrap();
    assert_eq!(now.time_nano, ahead.time_nano, "time waits for the clocks");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_whose_clock_is_ahead_lets_slower_peers_win_the_election() {
    let (mut network, clock) = (Network::builder().create(), HostClock::new());
    clock.set(HOUR);
    network.start_peer_with_clock("developer", &clock);
    for actor in ["provider", "user"] {
        network.configure_peer(actor, |settings| {
            format!("{settings}\n[testing.raft]\nelection_min_ms = 1500\nelection_max_ms = 2000\n")
        });
        network.start_peer(actor);
    }
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    let submitted = tokio::time::timeout(TIMEOUT, collector.submit(vec![event("web", "start")]));
    submitted.await.expect("another peer is elected").unwrap();
}
