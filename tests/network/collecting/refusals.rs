//! Peers that refuse a collector: one alone, which may be wrong or lie, does not stop it; all together do, and it
//! says who and why. A peer that calls final what it has told nobody is not believed.

use e2l_tests::{CollectorProcess, LyingPeer, Members, Network, RefusingPeer, TIMEOUT, wait_until};
use e2l_transport::wire::refusal::Reason;
use serde_json::Value;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

/// Runs the collector until it ends with a source of `count` invented events.
fn run(network: &Network, count: u64) -> ExitStatus {
    network.configure_synthetic(1, 0.0, count);
    let mut collector = network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    let ended = || collector.try_wait().expect("its state");
    wait_until("the collector ends", Duration::from_secs(120), ended)
}

/// How many events the collector has taken since its last start.
fn taken(network: &Network) -> Option<u64> {
    let stats = std::fs::read(network.collector_home(1).join("stats.json")).ok()?;
    serde_json::from_slice::<Value>(&stats).ok()?["taken"].as_u64()
}

#[test]
fn a_peer_that_refuses_alone_stops_no_collector() {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    // The collector's own actor's peer: it is asked first.
    network.stop_peer("provider");
    network.wait_for_leader();
    let mut expected = 0;
    for reason in [
        Reason::Conflict,
        Reason::Unauthentic,
        Reason::Forbidden,
        Reason::Malformed,
        Reason::WrongNetwork,
    ] {
        let liar = RefusingPeer::start(&members, "provider", reason).unwrap();
        expected += 100;
        let ended = run(&network, 100);
        let log = network.collector_log(1);
        assert!(ended.success(), "{reason:?}: {ended}\n{log}");
        assert!(liar.refused() > 0, "it was not asked");
        assert!(
            log.contains(reason.as_str_name()),
            "the refusal is not in the log:\n{log}"
        );
        network.wait_for_agreement(expected);
    }
}

#[test]
fn what_a_peer_only_calls_final_is_sent_to_another() {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    network.stop_peer("provider");
    network.wait_for_leader();
    // It also claims to know of batches in a far incarnation: a new spool does not begin above those.
    let liar = LyingPeer::start(&members, "provider", "user", Arc::new(|_| {})).unwrap();
    let ended = run(&network, 500);
    let log = network.collector_log(1);
    assert!(ended.success(), "{ended}\n{log}");
    assert!(
        log.contains("does not prove what it has called final"),
        "the lie is not in the log:\n{log}"
    );
    assert!(!log.contains("incarnation=41"), "{log}");
    network.wait_for_agreement(500);
    drop(liar);
}

#[test]
fn peers_that_refuse_together_stop_it_and_are_named() {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    network.configure_collector(1, |text| format!("testing.stats_file = \"stats.json\"\n{text}"));
    // A spool, so that the next start needs no peer to begin one.
    assert!(run(&network, 10).success(), "{}", network.collector_log(1));
    // Events wait in the spool before anybody refuses. A refused collector may end before it has taken one.
    for actor in Network::actors() {
        network.stop_peer(actor);
    }
    network.configure_synthetic(1, 0.0, 7);
    let waiting = CollectorProcess::synthetic(&network, 1);
    wait_until("the events are in the spool", Duration::from_secs(60), || {
        (taken(&network)? == 7).then_some(())
    });
    waiting.stop(&network);

    let mut refusing = Vec::new();
    let reasons = [Reason::Forbidden, Reason::Unauthentic, Reason::Malformed];
    for (actor, reason) in Network::actors().into_iter().zip(reasons) {
        refusing.push(RefusingPeer::start(&members, actor, reason).unwrap());
    }
    let ended = run(&network, 10);
    let log = network.collector_log(1);
    assert_eq!(ended.code(), Some(1), "{log}");
    // A backtrace may follow.
    let error = log.lines().find(|line| line.starts_with("error: "));
    let error = error.unwrap_or_else(|| panic!("no error is named:\n{log}"));
    for (actor, reason) in Network::actors().into_iter().zip(reasons) {
        let named = error
            .split("; ")
            .any(|part| part.contains(actor) && part.contains(reason.as_str_name()));
        assert!(named, "{actor} and {} are not in: {error}", reason.as_str_name());
    }

    // The spool was kept: with the peers back, every event that was taken reaches the ledger.
    let while_refused = taken(&network).unwrap();
    drop(refusing);
    for actor in Network::actors() {
        network.start_peer(actor);
    }
    network.wait_for_leader();
    assert!(run(&network, 10).success(), "{}", network.collector_log(1));
    network.wait_for_agreement(10 + 7 + while_refused + 10);
}

/// One of the two may lie, and the other may lag.
#[test]
#[ignore = "long"]
fn a_collector_that_two_peers_refuse_waits_for_the_third() {
    waits_while_refused(&["provider", "developer"], Reason::Forbidden);
}

/// Its own clock may be slow, so that the certificate still looks valid to it.
#[test]
#[ignore = "long"]
fn a_collector_whose_certificate_all_peers_refuse_waits() {
    waits_while_refused(&Network::actors(), Reason::Unauthentic);
}

#[test]
fn a_collector_without_a_spool_also_waits_for_the_third_peer() {
    let mut network = Network::builder().create();
    let members = Members::of(&network).unwrap();
    let refusing = ["provider", "developer"]
        .map(|actor| RefusingPeer::start(&members, actor, Reason::Forbidden).unwrap());
    network.configure_synthetic(1, 0.0, 10);
    let mut collector = network.starting_collector(1, &["--source", "synthetic", "--exit-when-done"]);
    wait_until("it waits", TIMEOUT, || {
        let log = network.collector_log(1);
        assert_eq!(collector.try_wait().unwrap(), None, "{log}");
        log.contains("waiting for the others").then_some(())
    });
    drop(refusing);
    network.start_peers();
    network.wait_for_agreement(10);
    wait_until("it ends", TIMEOUT, || collector.try_wait().unwrap());
}

fn waits_while_refused(actors: &[&str], reason: Reason) {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    assert!(run(&network, 10).success(), "{}", network.collector_log(1));
    for actor in Network::actors() {
        network.stop_peer(actor);
    }
    let refusing = Vec::from_iter(
        actors
            .iter()
            .map(|actor| RefusingPeer::start(&members, actor, reason).unwrap()),
    );
    let mut collector = network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    wait_until("it asks them again", TIMEOUT, || {
        let log = network.collector_log(1);
        assert_eq!(collector.try_wait().unwrap(), None, "{log}");
        (log.matches(reason.as_str_name()).count() > 4 * actors.len()).then_some(())
    });
    drop(refusing);
    for actor in Network::actors() {
        network.start_peer(actor);
    }
    let ended = wait_until("it ends", 2 * TIMEOUT, || collector.try_wait().unwrap());
    assert!(ended.success(), "{}", network.collector_log(1));
    network.wait_for_agreement(20);
}

#[test]
#[ignore = "long"]
fn a_peer_that_is_always_busy_keeps_no_collector_from_the_others() {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    network.stop_peer("provider");
    network.wait_for_leader();
    let liar = RefusingPeer::start(&members, "provider", Reason::Busy).unwrap();
    let ended = run(&network, 100);
    assert!(ended.success(), "{ended}\n{}", network.collector_log(1));
    assert!(liar.refused() > 0, "it was not asked");
    network.wait_for_agreement(100);
}
