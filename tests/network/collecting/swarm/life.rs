//! What engines tell of a service while it lives: it is on every ledger.

use super::fixture::{LABEL, RecordedSwarm, SERVICE, TIMEOUT};
use e2l_tests::wait_until;
use serde_json::Value;

fn actions(events: &[Value], kind: &str) -> Vec<String> {
    let matching = events.iter().filter(|event| event["type"] == kind);
    matching
        .map(|event| event["action"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn the_life_of_a_service_is_on_every_ledger_as_its_engines_told_it() {
    let test = "the_life_of_a_service_is_on_every_ledger_as_its_engines_told_it";
    let Some(fixture) = RecordedSwarm::start(test) else {
        return;
    };
    fixture.create_service();
    fixture.service(&["scale", &format!("{SERVICE}=3")]);
    // Every container is replaced.
    fixture.service(&[
        "update",
        "--update-parallelism",
        "0",
        "--container-label-add",
        "changed=yes",
        "--reserve-cpu=0.1",
        "--reserve-memory=16M",
        SERVICE,
    ]);
    wait_until("the reservations are recorded", TIMEOUT, || {
        let tasks = fixture
            .network
            .json("user", &["events", "--type", "collector", "--action", "tasks"]);
        tasks.to_string().contains("@100000000@16777216").then_some(())
    });
    fixture.remove_service();
    let recorded = fixture.check();

    // The recordings show what was meant to happen, so that the ledgers, which equal them, do.
    let manager = actions(&recorded[0], "service");
    assert_eq!(
        (manager[0].as_str(), manager[manager.len() - 1].as_str()),
        ("create", "remove")
    );
    let scaled = recorded[0]
        .iter()
        .find(|event| event["attributes"]["replicas.new"].is_string());
    let scaled = scaled.expect("an update of the replicas");
    assert_eq!(scaled["action"], "update");
    assert_eq!(scaled["attributes"]["replicas.old"], "1");
    assert_eq!(scaled["attributes"]["replicas.new"], "3");
    let (key, value) = LABEL.split_once('=').unwrap();
    for (host, events) in recorded.iter().enumerate() {
        assert!(
            host == 0 || actions(events, "service").is_empty(),
            "services are a manager's"
        );
        // One replica each, as the scheduler spreads them; where the second round of three runs is its choice.
        for action in ["create", "start", "die", "destroy"] {
            assert!(
                actions(events, "container").iter().any(|found| found == action),
                "no {action} on host {host}"
            );
        }
        let of_containers = events.iter().filter(|event| event["type"] == "container");
        of_containers.for_each(|event| assert_eq!(event["attributes"][key], value));
    }
    let died = recorded
        .iter()
        .flat_map(|events| actions(events, "container"))
        .filter(|action| action == "die");
    assert_eq!(died.count(), 6, "three replicas, each replaced once");
}

#[test]
#[ignore = "long"]
fn a_collector_killed_while_a_service_scales_loses_nothing_and_repeats_nothing() {
    let test = "a_collector_killed_while_a_service_scales_loses_nothing_and_repeats_nothing";
    let Some(mut fixture) = RecordedSwarm::start(test) else {
        return;
    };
    let worker = 1;
    let seen = |fixture: &RecordedSwarm, action| fixture.recordings[worker].count("container", action);
    fixture.create_service();
    fixture.service(&["scale", "--detach", &format!("{SERVICE}=12")]);
    wait_until("the worker's engine has begun", TIMEOUT, || {
        (seen(&fixture, "create") > 0).then_some(())
    });
    fixture.kill_collector(worker);
    wait_until("all replicas have started", TIMEOUT, || {
        (fixture.started() >= 12).then_some(())
    });
    fixture.start_collector(worker);
    fixture.service(&["scale", "--detach", &format!("{SERVICE}=3")]);
    wait_until("the worker's engine stops containers", TIMEOUT, || {
        (seen(&fixture, "die") > 0).then_some(())
    });
    fixture.kill_collector(worker);
    fixture.start_collector(worker);
    fixture.remove_service();
    // A gap would be an event that no engine emitted: there is none, because the engine remembers everything.
    let recorded = fixture.check();
    assert!(
        actions(&recorded[worker], "container").len() >= 20,
        "{recorded:?}"
    );
}
