//! Files that releases have written must stay readable. `tests/releases` describes them.

use e2l_ledger::GenesisFile;
use e2l_tests::{
    Background, HostClock, Network, TIMEOUT, binary, copy_dir, now_nano, repository, run_python, said,
    succeed, wait_until,
};
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

const FIRST: &str = "0.1.0";
const SECOND: &str = "0.2.0";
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

/// Copies kept files, with the mode that keys need.
fn copy_private(from: &Path, to: &Path) {
    copy_dir(from, to);
    for file in files(to) {
        std::fs::set_permissions(file, PermissionsExt::from_mode(0o600)).unwrap();
    }
}

/// An hour after a directory's files were written, in Unix seconds.
fn soon_after(directory: &Path) -> i64 {
    let written = std::fs::read_to_string(directory.join("written")).unwrap();
    written.trim().parse::<i64>().unwrap() + 3600
}

/// A peer with the execution engine of release 0.1.0.
fn first_peer() -> PathBuf {
    std::env::var_os("E2L_RELEASED_PEER").map_or_else(|| binary("e2l-previous-peer"), PathBuf::from)
}

/// Stops the process when a test fails.
struct Collector(std::process::Child);

impl Drop for Collector {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// A copy of a released network, run by that release's peers. All processes start an hour after the files were
/// written, so that the certificates never expire.
struct Released {
    network: Network,
    clock: HostClock,
    actors: &'static [&'static str],
}

impl Released {
    fn start(directory: &Path, actors: &'static [&'static str], old: PathBuf) -> Self {
        let mut network = Network::in_new_directory();
        copy_private(&directory.join("network"), &network.root());
        let releases = [&old, &binary("e2l-peer")];
        for actor in actors {
            network.configure_peer(actor, |settings| format!("releases = {releases:?}\n{settings}"));
        }
        network.peer_program = Some(old);
        let mut released = Self {
            network,
            clock: HostClock::new(),
            actors,
        };
        released.start_at(soon_after(directory));
        released
    }

    fn start_at(&mut self, unix_seconds: i64) {
        self.clock.set(unix_seconds - now_nano() / 1_000_000_000);
        for actor in self.actors {
            self.network.start_peer_with_clock(actor, &self.clock);
        }
    }

    /// Repeats a command until it succeeds, because peers may be starting. Returns what it prints.
    fn e2l(&self, actor: &str, arguments: &[&str]) -> String {
        let began = Instant::now();
        loop {
            let output = self
                .network
                .e2l_command(actor, arguments)
                .envs(self.clock.environment())
                .output()
                .unwrap();
            if output.status.success() {
                return String::from_utf8(output.stdout).unwrap().trim().to_owned();
            }
            assert!(began.elapsed() < 2 * TIMEOUT, "{arguments:?}: {}", said(&output));
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    /// Changes the execution engine, as docs/how-to/governance.md says. This release's peers take over at the
    /// next block.
    fn upgrade(&self) {
        let id = self.e2l(
            "provider",
            &[
                "proposal",
                "create",
                "engine",
                binary("e2l-peer").to_str().unwrap(),
            ],
        );
        for actor in &self.actors[1..] {
            self.e2l(actor, &["proposal", "approve", &id]);
        }
    }

    fn wait_for_takeover(&self) {
        for actor in self.actors {
            wait_until("this release has taken over", TIMEOUT, || {
                self.network
                    .peer_log(actor)
                    .contains("executes with another engine")
                    .then_some(())
            });
        }
    }
}

#[test]
fn the_ledger_goes_on_with_the_events_of_the_spool() {
    let first = Released::start(&kept(FIRST), &["provider"], first_peer());
    deliver_the_spool(&first, || first.upgrade());
    first.wait_for_takeover();
    // Both have the same address.
    drop(first);
    deliver_the_spool(
        &Released::start(&kept(SECOND), &["provider"], binary("e2l-peer")),
        || (),
    );
}

fn deliver_the_spool(released: &Released, upgrade: impl FnOnce()) {
    let (network, e2l) = (&released.network, |arguments: &[&str]| {
        released.e2l("provider", arguments)
    });
    let sequences = || {
        let events: Vec<Value> =
            serde_json::from_str(&e2l(&["events", "--limit", "1000", "-o", "json"])).unwrap();
        Vec::from_iter(
            events
                .iter()
                .map(|event| (event["sequence"].as_u64().unwrap(), event["type"].clone())),
        )
    };
    let containers = || sequences().iter().filter(|(_, kind)| kind == "container").count() as u64;

    assert_eq!(containers(), EVENTS / 2);
    upgrade();

    // This source has no events of its own, so the other half must come from the spool.
    network.configure_synthetic(1, 0.0, 0);
    let _collector = Collector(network.collector_in(1, &COLLECT, released.clock.environment()));
    wait_until("the spool is delivered", TIMEOUT, || {
        (containers() == EVENTS).then_some(())
    });
    assert!(
        sequences()
            .iter()
            .zip(1..)
            .all(|((sequence, _), next)| *sequence == next)
    );
    assert!(!e2l(&["events", "--limit", "1000", "-o", "json"]).contains("\"gap\""));
    e2l(&["peer", "audit", "--replay"]);
}

#[test]
fn network_upgrades_in_the_middle_of_a_month_and_issues_its_next_bill() {
    let mut released = Released::start(&kept(FIRST).join("month"), &["provider", "user"], first_peer());
    let list = released.e2l("user", &["statement", "list"]);
    assert!(list.contains("disputed: line 3"), "{list}");
    released.upgrade();

    // The container that has run since November ends on 15 December 2026 at 12:36.
    let history: Value =
        serde_json::from_str(&released.e2l("provider", &["history", "web", "-o", "json"])).unwrap();
    let die = json!({
        "Type": "container", "Action": "die", "scope": "local", "time": 1_797_338_160, "timeNano": 1_797_338_160_000_000_000_i64,
        "Actor": { "ID": history[0]["actor_id"], "Attributes": { "com.docker.compose.project": "shop", "name": "web", "exitCode": "0" } },
    });
    let recording = released.network.root().join("end.jsonl");
    std::fs::write(&recording, format!("{die}\n")).unwrap();
    let replay = [
        "--source",
        &format!("replay:{}", recording.display()),
        "--exit-when-done",
    ];
    let mut collector = Collector(
        released
            .network
            .collector_in(1, &replay, released.clock.environment()),
    );
    assert!(
        wait_until("the end is recorded", 2 * TIMEOUT, || collector
            .0
            .try_wait()
            .unwrap())
        .success()
    );
    released.wait_for_takeover();

    // On 2 January, this release's programs are the installed ones.
    for actor in released.actors {
        released.network.stop_peer(actor);
    }
    released.network.peer_program = None;
    released.start_at(1_798_891_200);
    let bill = released.network.root().join("bill.html").display().to_string();
    released.e2l(
        "provider",
        &[
            "statement",
            "answer",
            "provider/shop/1",
            "--line",
            "3",
            "--text",
            "It had two",
        ],
    );
    released.e2l("user", &["statement", "accept", "provider/shop/1"]);
    released.e2l(
        "provider",
        &[
            "statement",
            "issue",
            "provider/shop",
            "--month",
            "2026-12",
            "--out",
            &bill,
        ],
    );
    let verdict: Value =
        serde_json::from_str(&released.e2l("user", &["verify", &bill, "-o", "json"])).unwrap();
    // 348.6 hours with two CPUs: 5.00 + 3.49 + 13.94, and 19% VAT.
    assert_eq!(verdict["statement"]["total"], "26.69");
    released.e2l("user", &["statement", "accept", "provider/shop/2"]);

    // The tariff goes on under this release's billing contract, which knows `default_limit`.
    let id = released.e2l("provider", &["chaincode", "propose", "billing"]);
    released.e2l("user", &["proposal", "approve", &id]);
    let shown = released.e2l("user", &["tariff", "show", "provider/shop", "-o", "json"]);
    let mut next = serde_json::from_str::<Value>(&shown).unwrap()["versions"][0].take();
    (next["version"], next["from"]) = (json!(2), json!("2027-02-01"));
    next["lines"] = json!([{ "name": "CPU", "per": "cpu-hour", "price": "0.02", "default_limit": "1" }]);
    let file = released.network.root().join("next.toml");
    std::fs::write(&file, toml::to_string(&next).unwrap()).unwrap();
    released.e2l("provider", &["tariff", "propose", file.to_str().unwrap()]);
    released.e2l("user", &["tariff", "agree", "provider/shop", "--version", "2"]);
    released.e2l("user", &["peer", "audit", "--replay"]);
}

/// `lib/query` tests the many bills.
#[test]
fn released_bill_proofs_and_exports_are_valid() {
    let is_verified = |file: &PathBuf| file.ends_with("bill.html") || file.ends_with("_manifest.json");
    let is_proof = |file: &PathBuf| !file.ends_with("genesis.json");
    let found = |directory: PathBuf, is_wanted: &dyn Fn(&PathBuf) -> bool| {
        let wanted = files(&directory).into_iter().filter(is_wanted);
        let genesis = directory
            .ancestors()
            .map(|above| above.join("genesis.json"))
            .find(|file| file.exists())
            .unwrap();
        Vec::from_iter(wanted.map(|file| (file, genesis.clone())))
    };
    let all = [
        found(kept(FIRST).join("bill"), &is_verified),
        found(kept(FIRST).join("proofs"), &is_proof),
        found(kept(FIRST).join("export"), &is_verified),
        found(kept(SECOND).join("bill"), &is_verified),
        found(kept(SECOND).join("provider/proofs"), &is_proof),
        found(kept(SECOND).join("provider/export"), &is_verified),
    ];
    assert!(
        all.iter()
            .zip([1, 5, 3, 1, 2, 4])
            .all(|(found, least)| found.len() >= least),
        "{all:?}"
    );
    for (file, genesis) in all.concat() {
        let mut verify = Command::new(binary("e2l"));
        verify
            .args(["verify", "--require-proofs"])
            .arg(&file)
            .arg("--genesis")
            .arg(genesis);
        assert!(succeed(&mut verify).starts_with("valid"), "{file:?}");
    }
}

#[test]
fn released_stamped_bills_are_valid_by_their_fingerprint() {
    let (kept, home) = (kept(SECOND).join("provider"), tempfile::tempdir().unwrap());
    let genesis: GenesisFile =
        serde_json::from_slice(&std::fs::read(kept.join("genesis.json")).unwrap()).unwrap();
    let fingerprint = genesis.genesis.digest().to_string();
    for (name, total) in [
        ("c1-2.pdf", "11.90"),
        ("c1-2.html", "11.90"),
        ("c1-2.json", "11.90"),
        ("c1-1-C1.pdf", "1.19"),
    ] {
        let mut verify = Command::new(binary("e2l"));
        verify.env_clear().env("HOME", home.path()).current_dir(&kept);
        let said = succeed(verify.args([
            "verify",
            &format!("bills/{name}"),
            "--fingerprint",
            &fingerprint,
            "--trust",
            "root.pem",
        ]));
        assert!(
            said.starts_with("valid") && said.contains(total),
            "{name}: {said}"
        );
    }
}

#[test]
fn released_backup_restores_customers_bills_links_and_keys() {
    let (kept, home, clock) = (
        kept(SECOND).join("provider"),
        tempfile::tempdir().unwrap(),
        HostClock::new(),
    );
    copy_private(&kept.join("e2l"), home.path());
    clock.set(soon_after(&kept) - now_nano() / 1_000_000_000);
    let command = |program: &str, directory: &str, arguments: &[&str]| {
        let mut command = Command::new(binary(program));
        command
            .current_dir(home.path().join(directory))
            .envs(clock.environment())
            .args(arguments);
        command.envs([
            ("E2L_PROFILE", "profile.toml"),
            ("E2L_STAMP_AUTHORITIES", "none"),
            ("E2L_TIMEOUT", "60s"),
        ]);
        command
    };
    succeed(command("e2l", "", &["portal", "restore", "--dir", "."]).arg(kept.join("backup")));
    let mut peer = Background::start(&mut command("e2l-peer", "peer", &[]));
    peer.wait_for("ready");
    let mut portal = Background::start(&mut command("e2l", "portal", &["portal"]));
    portal.wait_for("ready");
    for (secret, path, text) in [
        ("link", "account", "Example Shop GmbH"),
        ("api-key", "api/v1/disputes", "It ran for too long"),
    ] {
        let header = format!(
            "Authorization: Bearer {}",
            std::fs::read_to_string(kept.join(secret)).unwrap()
        );
        wait_until(&format!("{path} has `{text}`"), TIMEOUT, || {
            let url = format!("http://127.0.1.13:7800/{path}");
            succeed(Command::new("curl").args(["-s", "-H", &header, &url]))
                .contains(text)
                .then_some(())
        });
    }
    // The bill is written again with its buyer and its time stamps. Only its dispute leaves it undecided.
    succeed(&mut command(
        "e2l",
        "portal",
        &["statement", "show", "provider/c1/2", "--out", "again.pdf"],
    ));
    let verified = command("e2l", "portal", &["verify", "again.pdf", "-o", "json", "--trust"])
        .arg(kept.join("root.pem"))
        .output()
        .unwrap();
    let verdict: Value = serde_json::from_slice(&verified.stdout).unwrap();
    assert_eq!(
        Vec::from_iter(
            verdict["reasons"]
                .as_array()
                .unwrap()
                .iter()
                .map(|reason| &reason["code"])
        ),
        ["disputed"],
        "{verdict}"
    );
}

/// Writes the provider of the present version, if `E2L_BLESS` is set and none is kept.
#[test]
#[ignore = "writes the files of a new release"]
fn write_the_provider_of_this_release() {
    let (kept, work) = (
        kept(env!("CARGO_PKG_VERSION")).join("provider"),
        tempfile::tempdir().unwrap(),
    );
    if std::env::var_os("E2L_BLESS").is_some() && !kept.exists() {
        let (code, said) = run_python("provider.py", &[&binary("e2l"), work.path(), &kept]);
        assert_eq!(code, Some(0), "{said}");
    }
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
