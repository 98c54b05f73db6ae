//! Only agreed labels are recorded, and none counts that may be an image's.

use super::{FOREVER, agree, draft, reporting_often, settle, usage, wait_for, words};
use e2l_tests::{
    CollectorProcess, ContainerdEngine, IMAGE_LABEL, Network, PodmanEngine, PrivateEngine, TestEngine, said,
    succeed,
};
use serde_json::json;
use std::process::Command;

#[test]
fn a_label_is_recorded_and_billed_by_from_its_agreement_on() {
    let Some(engine) = PrivateEngine::start("a_label_is_recorded_and_billed_by_from_its_agreement_on") else {
        return;
    };
    let network = Network::start(1);
    network.configure_collector(1, |text| format!("heartbeat_every_s = 1\n{text}"));
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    let padding = Vec::from_iter((0..5).map(|number| format!("pad{number}={}", "x".repeat(49_000))));
    let mut labels = vec![
        "traefik.basicauth.users=admin:$apr1$secret",
        "com.example.customer=acme",
    ];
    labels.extend(padding.iter().map(String::as_str));
    let id = engine.create(&labels, &FOREVER);
    engine.start(&id);
    engine.rename_again_and_again(&id, 20);
    for event in wait_for(&network, "rename", 20) {
        assert_eq!(event["attributes"]["event2ledger.labels_left_out"], "7");
        assert!(event["attributes"].to_string().len() < 300, "{event}");
    }

    network.decide(&["proposal", "create", "labels", "com.example.*", "pad0"]);
    let again = &wait_for(&network, "labels", 1)[0]["attributes"];
    assert_eq!(
        (
            &again["com.example.customer"],
            &again["event2ledger.labels_left_out"]
        ),
        (&json!("acme"), &json!("5"))
    );
    assert_eq!(again["pad0"].as_str().unwrap().len(), 512);
    assert_eq!(
        usage(&network, "--since 1h --by label:com.example.customer", "starts")["acme"],
        "1"
    );

    network.decide(&["chaincode", "propose", "billing"]);
    agree(&network, "acme", "label:com.example.customer=acme", |text| text);
    assert_ne!(draft(&network, "acme", &[])["lines"][0]["quantity"], "0");
    assert!(!json!(network.events("developer")).to_string().contains("secret"));
}

/// The engine's image has [`IMAGE_LABEL`].
fn counts_no_label_of_the_image(engine: &dyn TestEngine) {
    let (key, _) = IMAGE_LABEL;
    let network = Network::builder().labels(&[key]).start();
    let before = engine.create(&[], &FOREVER);
    engine.start(&before);
    let _collector = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "start", 1);
    for labels in [&[][..], &[&*format!("{key}=own")]] {
        engine.start(&engine.create(labels, &FOREVER));
    }
    let starts = wait_for(&network, "start", 3);
    let by_label = usage(&network, &format!("--since 1h --by label:{key}"), "starts");
    assert_eq!(json!(by_label), json!({ "-": "2", "own": "1" }), "{starts:?}");
    // Every command finds a container by the same start of its id.
    let id = starts[2]["actor_id"].as_str().unwrap();
    let local = id.rsplit('/').next().unwrap();
    for text in [local, &local[..local.len().min(9)]]
        .into_iter()
        .filter(|text| !before.contains(text))
    {
        assert_eq!(network.json("user", &["history", text])[0]["actor_id"], id);
        assert_eq!(
            usage(&network, &format!("--since 1h --of container={text}"), "starts").len(),
            1
        );
    }
}

#[test]
fn podman_counts_no_label_of_the_image() {
    if let Some(engine) = PodmanEngine::start("podman_counts_no_label_of_the_image") {
        counts_no_label_of_the_image(&engine);
    }
}

#[test]
fn containerd_counts_no_label_of_the_image() {
    if let Some(engine) = ContainerdEngine::start("containerd_counts_no_label_of_the_image") {
        counts_no_label_of_the_image(&engine);
    }
}

#[test]
fn a_container_whose_label_equals_its_images_is_recorded_and_named_as_unbilled() {
    let Some(engine) =
        PrivateEngine::start("a_container_whose_label_equals_its_images_is_recorded_and_named_as_unbilled")
    else {
        return;
    };
    let network = reporting_often(&["customer"], "containers = [\"label:customer=acme\"]");
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    let first = engine.create(&["customer=acme"], &FOREVER);
    engine.start(&first);
    engine.run(&["commit", "--pause=false", &first, "saved:1"]);
    engine.run(&[
        "run",
        "-d",
        "--network=none",
        "--name=saved",
        "--label=customer=acme",
        "saved:1",
    ]);
    wait_for(&network, "start", 2);
    settle(&network);
    network.decide(&["chaincode", "propose", "billing"]);
    agree(&network, "acme", "label:customer=acme", |text| text);
    assert_eq!(draft(&network, "acme", &[])["lines"][1]["quantity"], "1");
    let drafted = words(&said(&network.e2l("provider", &["statement", "draft"])));
    assert!(drafted.contains("may be their image's: saved."), "{drafted}");
    let rows = network.json("provider", &["tariff", "coverage", "--since", "1h"]);
    let row = ["selector", "reason", "selected_by"].map(|field| &rows[0][field]);
    assert_eq!(
        json!(row),
        json!(["container=saved", "image-label", ["provider/acme"]]),
        "{rows}"
    );
}

#[test]
#[ignore = "current engines"]
fn current_compose_keeps_a_committed_container_in_its_project_and_with_its_label() {
    let Some(engine) =
        PrivateEngine::start("current_compose_keeps_a_committed_container_in_its_project_and_with_its_label")
    else {
        return;
    };
    let network = reporting_often(&["customer"], "containers = [\"project=shop\"]");
    let file = network.root().join("compose.yaml");
    let service = "image: live:1, command: /bin/sleep 3600, stop_signal: KILL, network_mode: none, labels: {customer: acme}";
    std::fs::write(&file, format!("services: {{web: {{{service}}}}}")).unwrap();
    let compose = |verb: &[&str]| {
        let mut command = Command::new("docker-compose");
        command.env("DOCKER_HOST", format!("unix://{}", engine.socket().display()));
        succeed(command.args(["-p", "shop", "-f"]).arg(&file).args(verb))
    };
    engine.run(&["tag", engine.image(), "live:1"]);
    for round in 1..=2 {
        let collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
        compose(&["up", "-d"]);
        engine.run(&["commit", "shop-web-1", "live:1"]);
        compose(&["down"]);
        wait_for(&network, "destroy", round);
        settle(&network);
        collector.stop(&network);
    }
    network.decide(&["chaincode", "propose", "billing"]);
    for (name, selector) in [("shop", "project=shop"), ("acme", "label:customer=acme")] {
        agree(&network, name, selector, |text| text);
        assert_eq!(
            draft(&network, name, &[])["lines"][1]["quantity"],
            "2",
            "{selector}"
        );
    }
}
