//! What is particular to containerd's containers.

use super::{FOREVER, agree, draft, reporting_often, settle, usage, wait_for};
use e2l_tests::{CollectorProcess, ContainerdEngine, TestEngine};
use serde_json::json;

#[test]
fn a_container_of_nerdctl_has_its_name_and_counts_once_for_two_collectors() {
    let Some(engine) =
        ContainerdEngine::start("a_container_of_nerdctl_has_its_name_and_counts_once_for_two_collectors")
    else {
        return;
    };
    let network = reporting_often(&[], "");
    network.configure_collector(2, |text| format!("heartbeat_every_s = 1\n{text}"));
    let first = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "inventory", 1);
    let id = engine.create(&["nerdctl/name=web", "com.docker.compose.project=shop"], &FOREVER);
    let began = std::time::Instant::now();
    engine.start(&id);
    let started = began.elapsed();
    for label in ["nerdctl/error=none", "nerdctl/name=www"] {
        wait_for(&network, "start", 1);
        engine.label(&id, label);
        settle(&network);
    }
    let updates = wait_for(&network, "update", 1);
    assert_eq!(
        Vec::from_iter(updates.iter().map(|event| &event["attributes"]["name"])),
        ["www"]
    );

    // The second collector joins the first, and then replaces it.
    let _second = CollectorProcess::of_source(&network, 2, &engine.source());
    wait_for(&network, "start", 2);
    settle(&network);
    first.stop(&network);
    settle(&network);
    let least = began.elapsed() - started;
    engine.end(&id);
    let truth = least.as_secs_f64()..began.elapsed().as_secs_f64();
    wait_for(&network, "die", 1);
    settle(&network);
    assert_eq!(
        json!(usage(&network, "--since 1h --by container", "containers")),
        json!({ "www": "1" })
    );
    network.decide(&["chaincode", "propose", "billing"]);
    agree(&network, "shop", "project=shop", |text| {
        text.replace("minimum_seconds = 60", "")
    });
    let lines = &draft(&network, "shop", &["--until", "1s"])["lines"];
    let billed: f64 = lines[0]["quantity"].as_str().unwrap().parse().unwrap();
    assert!(
        truth.contains(&billed) && lines[1]["quantity"] == "1",
        "{truth:?}: {lines}"
    );
}
