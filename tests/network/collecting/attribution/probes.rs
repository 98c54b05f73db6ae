//! Health probes are counted. Changes of health, and what people execute, are recorded.

use super::wait_for;
use e2l_tests::{CollectorProcess, Network, PodmanEngine, PrivateEngine, TIMEOUT, TestEngine, wait_until};

/// Waits for the container's end. Returns the actions that concern its health or an `exec`, and the count of its probes.
fn recorded(network: &Network) -> (Vec<String>, u64) {
    wait_for(network, "die", 1);
    let mut events = network.events("user");
    events.retain(|event| event["type"] == "container");
    let counts = events
        .iter()
        .filter_map(|event| event["attributes"]["event2ledger.probes"].as_str());
    let actions = events.iter().map(|event| event["action"].as_str().unwrap());
    let actions = actions.filter(|action| action.starts_with("exec_") || action.starts_with("health"));
    (
        actions.map(|action| action.replace(": [redacted]", "")).collect(),
        counts.map(|count| count.parse::<u64>().unwrap()).sum(),
    )
}

#[test]
fn dockers_probes_are_counted() {
    let Some(engine) = PrivateEngine::start("dockers_probes_are_counted") else {
        return;
    };
    let network = Network::start(1);
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    let check = [
        "--health-cmd=test ! -e /sick",
        "--health-interval=100ms",
        "--health-retries=2",
    ];
    let id = engine.run(
        &[
            &["run", "-d", "--network=none"],
            &check[..],
            &[engine.image(), "/bin/sleep", "3600"],
        ]
        .concat(),
    );
    wait_until("five probes have run", TIMEOUT, || {
        engine.inspect(&id)?["Health"]["Log"].get(4).map(drop)
    });
    engine.run(&["exec", &id, "/bin/sh", "-c", ">/sick"]);
    wait_for(&network, "health_status: unhealthy", 1);
    engine.end(&id);
    let (mut actions, probes) = recorded(&network);
    actions.sort();
    let expected = [
        "exec_create",
        "exec_die",
        "exec_start",
        "health_status: healthy",
        "health_status: unhealthy",
    ];
    assert!(actions == expected && probes >= 7, "{actions:?}, {probes} probes");
}

#[test]
fn podmans_probes_are_counted() {
    let Some(engine) = PodmanEngine::start("podmans_probes_are_counted") else {
        return;
    };
    let network = Network::start(1);
    let _collector = CollectorProcess::of_source(&network, 1, &engine.source());
    engine.run_with_health_check("web");
    (0..5).for_each(|_| drop(engine.podman(&["healthcheck", "run", "web"])));
    engine.exec("web", 3);
    engine.end("web");
    let (mut actions, probes) = recorded(&network);
    // Podman 5 reports neither this status, nor more of the first probe than its result.
    actions.retain(|action| action != "health_status: starting");
    let expected = ["health_status: healthy", "exec_start", "exec_die"];
    assert!(
        actions == expected && (4..=6).contains(&probes),
        "{actions:?}, {probes} probes"
    );
}
