//! Events that the ledger takes and does not execute: none is lost.

use super::steps::{start_collector_of, text, wait_until_active};
use e2l_ledger::attributes::REFUSED_AT;
use e2l_tests::{Network, TIMEOUT, billing_component, component, said, wait_until};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::collections::{BTreeMap, BTreeSet};

/// What the collector invents.
const EVENTS: u64 = 3000;

#[test]
#[ignore = "long"]
fn events_that_no_contract_has_taken_are_there_once_there_is_one_again() {
    let network = Network::start(1);
    let mut collector = start_collector_of(&network, EVENTS);
    let some_are_final = || (network.view("user")?.transactions > 200).then_some(());
    wait_until("events are final", TIMEOUT, some_are_final);
    // On a busy machine the collector could otherwise finish before the contract is removed.
    let process = Pid::from_raw(collector.id().cast_signed());
    kill(process, Signal::SIGSTOP).unwrap();
    // The contract must be removed, because limits that keep events off the ledger do not come into force.
    let set = |proposer: &str, others: &[&str], change: &[&str]| {
        let id = network.run(proposer, change);
        network.approve(others, &id);
        wait_until_active(&network, &id);
    };
    let end = ["proposal", "create", "remove-chaincode", "eventdb"];
    set("provider", &["developer", "user"], &end);
    kill(process, Signal::SIGCONT).unwrap();
    let is_refused = || {
        network
            .collector_log(1)
            .contains("the ledger did not execute an event")
            .then_some(())
    };
    wait_until("events are refused", TIMEOUT, is_refused);
    assert!(
        collector.try_wait().unwrap().is_none(),
        "it goes on: {}",
        network.collector_log(1)
    );
    let back = ["chaincode", "propose", text(component())];
    set("user", &["provider", "developer"], &back);
    let ended = wait_until("everything is final", TIMEOUT, || collector.try_wait().unwrap());
    assert!(ended.success(), "{ended}\n{}", network.collector_log(1));

    let events = network.events("developer");
    let occurred = events.iter().map(|event| {
        let text = |name: &str| event[name].to_string();
        (text("actor_id"), text("action"), text("time_nano"))
    });
    let distinct: BTreeSet<_> = occurred.collect();
    let gaps = events.iter().filter(|event| event["observed"] == "gap").count();
    assert_eq!(
        (events.len() as u64, distinct.len() as u64, gaps),
        (EVENTS, EVENTS, 0)
    );
    let times = events.iter().map(|event| event["time_nano"].as_i64().unwrap());
    assert!(times.is_sorted(), "refused events were overtaken");
    let refused =
        |event: &&serde_json::Value| event["attributes"]["event2ledger.refused"] == "EXPIRED_CHAINCODE";
    assert!(
        events.iter().any(|event| refused(&event)),
        "none says that it was refused before"
    );
    check_first_attempts(&network);
}

/// Checks that each event that was sent again, and each gap in place of one, names the place of its first attempt.
fn check_first_attempts(network: &Network) {
    let attempts = network.json("user", &["events", "--any-code", "--limit", "1000000"]);
    let mut first_places = BTreeMap::new();
    for attempt in attempts.as_array().unwrap() {
        let event = ["actor_id", "time_nano"].map(|name| attempt[name].to_string());
        let named = attempt["attributes"][REFUSED_AT].as_str();
        assert_eq!(named, first_places.get(&event).map(String::as_str), "{attempt}");
        first_places
            .entry(event)
            .or_insert_with(|| format!("{}:{}", attempt["height"], attempt["index"]));
    }
}

#[test]
fn another_contract_cannot_take_the_name_of_one_that_collectors_need() {
    let network = Network::start(1);
    for name in ["eventdb", "collector"] {
        let refused = network.e2l("user", &["chaincode", "propose", "billing", "--name", name]);
        assert!(
            said(&refused).contains("lacks the function"),
            "{}",
            said(&refused)
        );
    }
}

#[test]
#[ignore = "long"]
fn events_that_a_broken_contract_has_rejected_are_all_named_in_gaps() {
    let network = Network::start(1);
    // The billing contract rejects every event and every gap. This copy calls itself `eventdb`.
    let mut broken = std::fs::read(billing_component()).unwrap();
    while let Some(place) = broken.windows(7).position(|name| name == b"billing") {
        broken[place..place + 7].copy_from_slice(b"eventdb");
    }
    let file = network.root().join("broken.wasm");
    std::fs::write(&file, broken).unwrap();
    network.deploy_broken(&file, "eventdb");
    let mut collector = start_collector_of(&network, 2);
    wait_until("a gap is rejected", TIMEOUT, || {
        (network
            .collector_log(1)
            .matches("did not execute an event")
            .count()
            > 2)
        .then_some(())
    });
    network.decide(&["chaincode", "propose", text(component())]);
    wait_until("everything is final", TIMEOUT, || collector.try_wait().unwrap());
    assert_eq!(network.events("provider").len(), 2);
    check_first_attempts(&network);
}
