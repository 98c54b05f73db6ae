//! One customer's container floods a real engine with events, while quota or spool run short.

use e2l_tests::{CollectorProcess, Members, Network, PrivateEngine, TIMEOUT, event, wait_until};
use serde_json::Value;

const THROTTLED: &str = "event2ledger.throttled";

fn start_collector(network: &Network, engine: &PrivateEngine) -> CollectorProcess {
    let settings = "testing.stats_file = \"stats.json\"\nspool_max_bytes = 33554432";
    network.configure_collector(1, |text| format!("{settings}\n{text}"));
    CollectorProcess::of_engine(network, 1, &engine.socket())
}

/// Waits until a number in the collector's stats is at least `least`.
fn wait_for_stat(network: &Network, name: &str, least: u64) {
    let file = network.collector_home(1).join("stats.json");
    wait_until(&format!("`{name}` reaches {least}"), TIMEOUT, || {
        let stats: Value = serde_json::from_slice(&std::fs::read(&file).ok()?).ok()?;
        (stats[name].as_u64()? >= least).then_some(())
    });
}

/// Starts a container with 200 KB of labels.
fn run_padded(engine: &PrivateEngine) -> String {
    let [a, b] = ["a", "b"].map(|name| format!("--label={name}={}", "x".repeat(100_000)));
    let run = ["run", "-d", "--network=none", "--label=customer=noisy", &a, &b];
    engine.run(&[&run[..], &[engine.image(), "/bin/sleep", "300"]].concat())
}

/// Runs an ordinary container to its end, and removes it.
fn run_quiet(engine: &PrivateEngine) -> String {
    let id = engine.run(&["run", "-d", "--network=none", engine.image(), "/bin/sleep", "300"]);
    engine.run(&["exec", &id, "/bin/sleep", "0"]);
    engine.run(&["rm", "-f", &id]);
    id
}

/// The events of a container, once its removal is on the ledger.
fn history(network: &Network, id: &str) -> Vec<Value> {
    wait_until("the container's removal is on the ledger", TIMEOUT, || {
        let output = network.e2l(
            "user",
            &["events", "--container", id, "-n", "10000", "-o", "json"],
        );
        let events: Vec<Value> = serde_json::from_slice(&output.stdout).ok()?;
        (events.last()?["action"] == "destroy").then_some(events)
    })
}

fn assert_whole(events: &[Value]) {
    for action in ["create", "start", "exec_die", "kill", "die"] {
        assert!(
            events.iter().any(|event| event["action"] == action),
            "{action}: {events:?}"
        );
    }
    assert!(
        events
            .iter()
            .all(|event| event["attributes"][THROTTLED].is_null()),
        "{events:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn a_flood_is_throttled_when_another_host_has_used_half_of_the_quota() {
    let Some(engine) =
        PrivateEngine::start("a_flood_is_throttled_when_another_host_has_used_half_of_the_quota")
    else {
        return;
    };
    let arguments = ["--limit", "actor_daily_bytes=67108864", "--label", "customer"];
    let network = Network::builder().collectors(2).arguments(&arguments).start();
    let mut other_host = Members::of(&network).unwrap().collector(2, "provider").unwrap();
    let mut large = event("large", "start");
    large.attributes.insert("note".to_owned(), "x".repeat(250_000));
    for _ in 0..36 {
        other_host.submit(vec![large.clone(); 4]).await.unwrap();
    }
    let _collector = start_collector(&network, &engine);
    wait_for_stat(&network, "quota_used_percent", 51);

    let noisy = run_padded(&engine);
    for _ in 0..80 {
        engine.run(&["exec", &noisy, "/bin/sleep", "0"]);
    }
    let quiet = run_quiet(&engine);
    wait_for_stat(&network, "skipped", 30);
    engine.run(&["rm", "-f", &noisy]);

    assert_whole(&history(&network, &quiet));
    let mut skipped = 0;
    for event in history(&network, &noisy) {
        let attributes = &event["attributes"];
        assert_eq!(attributes["customer"], "noisy");
        assert!(attributes.to_string().len() < 10_000, "{}", event["action"]);
        skipped += attributes[THROTTLED]
            .as_str()
            .map_or(0, |count| count.parse().unwrap());
    }
    let alarm = format!("(actor_daily_bytes): stop noisy containers such as {noisy}");
    assert!(network.collector_log(1).contains(&alarm));
    assert!(skipped >= 30, "{skipped}");
    let shown = network.run("user", &["history", &noisy]);
    assert!(shown.contains("throttled, "), "{shown}");
}

#[test]
fn a_flood_while_the_peers_are_away_loses_no_event_of_another_container() {
    let Some(engine) =
        PrivateEngine::start("a_flood_while_the_peers_are_away_loses_no_event_of_another_container")
    else {
        return;
    };
    let mut network = Network::start(1);
    let _collector = start_collector(&network, &engine);
    Network::actors()
        .iter()
        .for_each(|actor| network.kill_peer(actor));

    // With their labels these would be 40 MB of events, for a spool of 32 MiB.
    let noisy = run_padded(&engine);
    engine.rename_again_and_again(&noisy, 200);
    let quiet = run_quiet(&engine);

    network.start_peers();
    assert_whole(&history(&network, &quiet));
}
