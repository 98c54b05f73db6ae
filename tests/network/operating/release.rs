//! Files that release 0.1.0 has written must stay readable. `tests/releases` describes them.

use e2l_tests::{HostClock, Network, TIMEOUT, copy_dir, now_nano, repository, said, succeed, wait_until};
use serde_json::Value;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

const RELEASE: &str = "0.1.0";
/// The genesis fixes the peer's address. No other test uses this one.
const ADDRESS: &str = "127.0.1.10:7051";
/// The collector's source has this many events, and the ledger has the first half.
const EVENTS: u64 = 40;
const COLLECT: [&str; 3] = ["--source", "synthetic", "--exit-when-done"];

fn kept(release: &str) -> PathBuf {
    repository().join("tests/releases").join(release)
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let below = |path: PathBuf| if path.is_dir() { files(&path) } else { vec![path] };
    paths.flat_map(below).collect()
}

/// Stops the process when a test fails.
struct Collector(std::process::Child);

impl Drop for Collector {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn the_ledger_goes_on_with_the_events_of_the_spool() {
    let mut network = Network::in_new_directory();
    copy_dir(&kept(RELEASE).join("network"), &network.root());
    for file in files(&network.root()) {
        std::fs::set_permissions(file, PermissionsExt::from_mode(0o600)).unwrap();
    }
    // All processes run an hour after the files were written, so that the certificates never expire.
    let written = std::fs::read_to_string(kept(RELEASE).join("written")).unwrap();
    let clock = HostClock::new();
    clock.set(written.trim().parse::<i64>().unwrap() + 3600 - now_nano() / 1_000_000_000);
    let e2l = |network: &Network, arguments: &[&str]| {
        succeed(
            network
                .e2l_command("provider", arguments)
                .envs(clock.environment()),
        )
    };
    let sequences = |network: &Network| {
        let events: Vec<Value> =
            serde_json::from_str(&e2l(network, &["events", "--limit", "1000", "-o", "json"])).unwrap();
        Vec::from_iter(
            events
                .iter()
                .map(|event| (event["sequence"].as_u64().unwrap(), event["type"].clone())),
        )
    };
    let containers = |network: &Network| {
        sequences(network)
            .iter()
            .filter(|(_, kind)| kind == "container")
            .count() as u64
    };

    network.start_peer_with_clock("provider", &clock);
    assert_eq!(containers(&network), EVENTS / 2);

    // This source has no events of its own, so the other half must come from the spool.
    network.configure_synthetic(1, 0.0, 0);
    let _collector = Collector(network.collector_in(1, &COLLECT, clock.environment()));
    wait_until("the spool is delivered", TIMEOUT, || {
        (containers(&network) == EVENTS).then_some(())
    });
    assert!(
        sequences(&network)
            .iter()
            .zip(1..)
            .all(|((sequence, _), next)| *sequence == next)
    );
    assert!(!e2l(&network, &["events", "--limit", "1000", "-o", "json"]).contains("\"gap\""));
    e2l(&network, &["peer", "audit", "--replay"]);
}

#[test]
fn the_bill_is_valid() {
    let output = Command::new(e2l_tests::binary("e2l"))
        .args(["verify", "bill.html", "--genesis", "genesis.json"])
        .current_dir(kept(RELEASE).join("bill"))
        .output()
        .unwrap();
    assert!(
        output.status.success() && said(&output).starts_with("valid"),
        "{}",
        said(&output)
    );
}

/// Writes the network of the present version, if `E2L_BLESS` is set and none is kept.
#[test]
#[ignore = "writes the files of a new release"]
fn write_the_network_of_this_release() {
    let kept = kept(env!("CARGO_PKG_VERSION"));
    if std::env::var_os("E2L_BLESS").is_none() || kept.join("network").exists() {
        return;
    }
    let mut network = Network::builder().addresses(&[ADDRESS.to_owned()]).start();
    network.configure_synthetic(1, 0.0, EVENTS / 2);
    assert!(network.collector(1, &COLLECT).wait().unwrap().success());
    network.stop_peer("provider");

    network.configure_collector(1, |text| format!("testing.stats_file = \"stats.json\"\n{text}"));
    let mut collector = network.collector(1, &COLLECT);
    let stats = network.collector_home(1).join("stats.json");
    wait_until("the second half is in the spool", TIMEOUT, || {
        let stats: Value = serde_json::from_slice(&std::fs::read(&stats).ok()?).ok()?;
        (stats["taken"].as_u64()? >= EVENTS / 2).then_some(())
    });
    succeed(Command::new("kill").arg(collector.id().to_string()));
    collector.wait().unwrap();
    network.configure_collector(1, |text| text.split_once('\n').unwrap().1.to_owned());

    let is_needless = |file: &PathBuf| {
        let name = file.file_name().unwrap().to_string_lossy();
        ["log", "LOG", "stats.json", "ca.key"].contains(&&*name) || name.starts_with("OPTIONS")
    };
    for file in files(&network.root()).into_iter().filter(is_needless) {
        std::fs::remove_file(file).unwrap();
    }
    copy_dir(&network.root(), &kept.join("network"));
    std::fs::write(kept.join("written"), format!("{}\n", now_nano() / 1_000_000_000)).unwrap();
}
