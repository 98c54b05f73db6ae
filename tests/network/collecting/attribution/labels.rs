//! Only agreed labels are recorded, and never those of an image.

use super::{agree, draft, usage, wait_for};
use e2l_tests::{
    CollectorProcess, ContainerdEngine, IMAGE_LABEL, Network, PodmanEngine, PrivateEngine, TestEngine,
};
use serde_json::json;

const FOREVER: [&str; 2] = ["/bin/sleep", "3600"];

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
fn records_no_label_of_the_image(engine: &dyn TestEngine) {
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
    let values = Vec::from_iter(starts.iter().map(|event| event["attributes"][key].as_str()));
    assert_eq!(values, [None, None, Some("own")], "{starts:?}");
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
fn podman_records_no_label_of_the_image() {
    if let Some(engine) = PodmanEngine::start("podman_records_no_label_of_the_image") {
        records_no_label_of_the_image(&engine);
    }
}

#[test]
fn containerd_records_no_label_of_the_image() {
    if let Some(engine) = ContainerdEngine::start("containerd_records_no_label_of_the_image") {
        records_no_label_of_the_image(&engine);
    }
}
