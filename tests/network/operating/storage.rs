//! A peer's disk: what `e2l status storage` and the metrics say of it, and a state that is too large to check at a start.

use e2l_store::Intruder;
use e2l_tests::{Network, SmallDisk, TIMEOUT, free_ports, http_get, metric, wait_until};
use serde_json::Value;

/// Has the provider's collector record one event for each of so many containers.
fn record_containers(network: &Network, count: u64) {
    network.configure_synthetic(1, 0.0, count);
    network.configure_collector(1, |text| {
        text.replace("containers = 20", &format!("containers = {count}"))
    });
    let mut collector = network.collector(1, &["--source", "synthetic"]);
    assert!(
        collector.wait().unwrap().success(),
        "{}",
        network.collector_log(1)
    );
    network.wait_for_agreement(count);
}

fn has_capacity_alarm(network: &Network, actor: &str) -> bool {
    let status = network.e2l(actor, &["status", "peer", "-o", "json"]);
    let status: Value = serde_json::from_slice(&status.stdout).unwrap();
    let mut alarms = status["alarms"].as_array().unwrap().iter();
    alarms.any(|alarm| alarm["code"] == "capacity" && alarm["severity"] == "warning")
}

#[test]
fn the_disks_use_is_shown_and_a_small_disk_raises_an_alarm() {
    let mut network = Network::builder().create();
    let data = network.root().join("actors/user/peer/data");
    let signer = std::fs::read(data.join("signer")).unwrap();
    let Some(_disk) = SmallDisk::mount(&data) else {
        return e2l_tests::skip("a disk that fills", "no file system can be mounted");
    };
    std::fs::write(data.join("signer"), signer).unwrap();
    let [port] = free_ports();
    let address = format!("127.0.0.1:{port}");
    network.configure_peer("user", |text| {
        format!("{text}\n[metrics]\nlisten = \"{address}\"\n")
    });
    network.start_peers();
    assert!(!has_capacity_alarm(&network, "user"));

    record_containers(&network, 1000);
    let storage = wait_until("the events are measured", TIMEOUT, || {
        let storage = network.json("user", &["status", "storage"]);
        (storage["kinds"]["transactions"].as_u64() > Some(100_000)).then_some(storage)
    });
    let number = |path: &str| storage.pointer(path).and_then(Value::as_u64).unwrap();
    let ledger: u64 = ["transactions", "blocks", "indexes", "state"]
        .map(|kind| number(&format!("/kinds/{kind}")))
        .iter()
        .sum();
    assert!(number("/actors/provider") > ledger * 9 / 10, "{storage}");
    assert_eq!(number("/bytes_per_day"), ledger, "{storage}");
    assert!(
        number("/free_bytes") < 24 << 20 && number("/days_left") < 30,
        "{storage}"
    );
    assert!(has_capacity_alarm(&network, "user") && !has_capacity_alarm(&network, "provider"));

    let text = network.run("user", &["status", "storage"]);
    assert!(text.contains("the disk is full within 30 days"), "{text}");
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");
    let (_, metrics) = http_get(&address, "/metrics");
    assert!(metric(&metrics, "e2l_peer_storage_bytes") > 100_000.0);
    assert!(metric(&metrics, "e2l_peer_storage_full_in_seconds") < 30.0 * 86_400.0);
}

#[test]
#[ignore = "long"]
fn an_altered_value_of_a_large_state_is_not_served() {
    const CONTAINERS: u64 = 50_000;
    let mut network = Network::builder()
        .peer_settings("[scrub]\ncpu_percent = 0")
        .start();
    record_containers(&network, CONTAINERS);
    let container = network.json("user", &["events", "--limit", "1"])[0]["actor_id"]
        .as_str()
        .unwrap()
        .to_owned();
    network.stop_peer("user");
    let intruder = Intruder::open(&network.root().join("actors/user/peer/data/ledger")).unwrap();
    for mut record in intruder.records("state").unwrap() {
        if record.key.ends_with(container.as_bytes()) {
            *record.value.last_mut().unwrap() ^= 1;
            intruder.put(&record).unwrap();
        }
    }
    drop(intruder);
    network.start_peer("user");
    assert!(
        !network.peer_log("user").contains("damaged"),
        "the start has read the whole state"
    );

    let refused = e2l_tests::said(&network.e2l("user", &["history", &container]));
    assert!(refused.contains("this peer's database is damaged"), "{refused}");
    wait_until("the peer stops", TIMEOUT, || {
        (!network.is_running("user")).then_some(())
    });
    assert!(network.peer_log("user").contains("the state root commits to"));
    network.start_peer("user");
    network.wait_for_agreement(CONTAINERS);
}
