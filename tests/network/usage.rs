//! `e2l usage`: what ran, and for how long, from what is on the ledger.

mod bloated;
mod cache;
pub mod lying_export;
mod proven_export;
mod read_limit;

use e2l_event::{Event, EventKind, Facts, Resources};
use e2l_tests::{Members, Network, TestCollector, event, made_up_id, now_nano, run_python, said};
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::Output;

const SECOND: i64 = 1_000_000_000;

/// A network whose collectors record what tests say.
pub struct Scene {
    pub network: Network,
    pub runtime: tokio::runtime::Runtime,
    pub provider: TestCollector,
    user: TestCollector,
    /// Nanoseconds since the Unix epoch.
    pub now: i64,
}

impl Scene {
    pub fn set() -> Self {
        Self::on(Network::start(2))
    }

    /// Uses a network that is running already.
    pub fn on(network: Network) -> Self {
        let members = Members::of(&network).unwrap();
        Self {
            provider: members.collector(1, "provider").unwrap(),
            user: TestCollector::issued(&network, &members, "user", "laptop").unwrap(),
            runtime: tokio::runtime::Runtime::new().unwrap(),
            network,
            now: now_nano(),
        }
    }

    /// An event, so many seconds ago, with the seconds of the run's start and end as inspection has them.
    pub fn at(&self, container: &str, action: &str, ago: i64, run: (i64, Option<i64>)) -> Event {
        let nano = |ago: i64| self.now - ago * SECOND;
        Event {
            time: nano(ago) / SECOND,
            time_nano: nano(ago),
            facts: Some(Facts {
                started_nano: Some(nano(run.0)),
                finished_nano: run.1.map(nano),
                exit_code: run.1.map(|_| 0),
                ..Facts::default()
            }),
            ..event(container, action)
        }
    }

    /// A whole life, from its start so many seconds ago to its end.
    pub fn life(&self, container: &str, from: i64, to: i64, labels: &[(&str, &str)]) -> Vec<Event> {
        let mut events = vec![
            self.at(container, "create", from, (from, None)),
            self.at(container, "start", from, (from, None)),
            self.at(container, "die", to, (from, Some(to))),
        ];
        events[0].facts = None;
        events[1].facts.as_mut().unwrap().resources = Some(Resources {
            nano_cpus: Some(SECOND / 2),
            memory: Some(1 << 30),
            ..Resources::default()
        });
        for event in &mut events {
            let labels = labels
                .iter()
                .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            event.attributes.extend(labels);
        }
        events
    }

    /// What the provider's collector says about itself, so many seconds ago.
    pub fn word(&self, action: &str, ago: i64, attributes: &[(&str, &str)]) -> Event {
        Event {
            kind: EventKind::Collector,
            actor_id: self.provider.member().to_string(),
            facts: None,
            attributes: of(attributes),
            ..self.at("", action, ago, (0, None))
        }
    }

    /// Records events with the provider's collector. The ledger must take them all.
    pub fn record(&mut self, events: &[Event]) {
        for batch in events.chunks(500) {
            let done = self
                .runtime
                .block_on(self.provider.submit(batch.to_vec()))
                .unwrap();
            assert!(done.codes.iter().all(|code| *code == 0), "{:?}", done.codes);
            self.network.wait_until_final(done.height);
        }
    }

    fn usage(&self, arguments: &[&str]) -> Output {
        self.network
            .e2l("developer", &[&["usage", "--since", "3h"], arguments].concat())
    }

    /// Seconds of run time by group.
    fn seconds(&self, arguments: &[&str]) -> BTreeMap<String, String> {
        let output = self.usage(&[arguments, &["-o", "json"]].concat());
        assert!(output.status.success(), "{}", said(&output));
        let lines: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        let text = |line: &Value, name: &str| line[name].as_str().unwrap().to_owned();
        lines
            .iter()
            .map(|line| (text(line, "group"), text(line, "run_seconds")))
            .collect()
    }
}

fn of(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs
        .iter()
        .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
        .collect()
}

#[test]
fn what_ran_is_added_up_by_what_it_belongs_to() {
    let mut scene = Scene::set();
    let service = ("com.docker.swarm.service.name", "shop");
    let events = [
        scene.life("shop-1", 3600, 1800, &[service, ("team", "red")]),
        scene.life("shop-2", 1800, 900, &[service, ("team", "blue")]),
        scene.life("batch", 60, 50, &[("team", "red")]),
        // Before the period.
        scene.life("old", 30_000, 20_000, &[("team", "red")]),
    ];
    scene.record(&events.concat());

    assert_eq!(scene.seconds(&[]), of(&[("shop", "2700"), ("-", "10")]));
    assert_eq!(
        scene.seconds(&["--by", "label:team"]),
        of(&[("red", "1810"), ("blue", "900")])
    );
    assert_eq!(
        scene.seconds(&["--by", "container", "--of", "service=shop"]),
        of(&[("shop-1", "1800"), ("shop-2", "900")])
    );
    assert_eq!(
        scene.seconds(&["--of", "label:team=blue"]),
        of(&[("blue", "900")])
    );
    let id = made_up_id("batch");
    for named in ["batch", &id, &id[..12], &id[..6]] {
        let found = scene.seconds(&["--by", "service", "--of", &format!("container={named}")]);
        assert_eq!(found, of(&[("-", "10")]), "{named}");
    }
    for host in ["collector-1", "provider/collector-1"] {
        let found = scene.seconds(&["--by", "service", "--of", &format!("host={host}")]);
        assert_eq!(found.len(), 2, "{host}");
    }

    // A run that reaches into the period counts from its beginning on.
    let half = scene.network.json(
        "developer",
        &[
            "usage",
            "--since",
            "45m",
            "--of",
            "container=shop-1",
            "--by",
            "image",
        ],
    );
    let ran: f64 = half[0]["run_seconds"].as_str().unwrap().parse().unwrap();
    assert!((800.0..900.0).contains(&ran), "{half}");
    let cpu: f64 = half[0]["cpu_seconds"].as_str().unwrap().parse().unwrap();
    assert!((ran / 2.0 - cpu).abs() < 0.001, "half a CPU: {half}");

    let table = scene.usage(&[]);
    let text = said(&table);
    for part in ["SERVICE", "RUN TIME", "0:45:00", "0:00:10", "verified"] {
        assert!(text.contains(part), "no `{part}` in {text}");
    }
    let runs = scene.usage(&["--runs", "--by", "container"]);
    let text = said(&runs);
    assert_eq!(text.matches("exit 0").count(), 3, "{text}");
    let events = scene.network.json(
        "developer",
        &["usage", "--since", "3h", "--of", "service=shop", "--events"],
    );
    assert_eq!(events.as_array().unwrap().len(), 6, "{events}");
}

#[test]
fn two_recordings_of_one_container_are_not_added_up() {
    let mut scene = Scene::set();
    let (first, second) = (
        scene.life("web", 1000, 400, &[]),
        scene.life("web", 1000, 500, &[]),
    );
    scene.record(&first);
    let done = scene.runtime.block_on(scene.user.submit(second)).unwrap();
    scene.network.wait_until_final(done.height);
    let both = scene
        .network
        .json("developer", &["usage", "--since", "3h", "--by", "container"]);
    assert_eq!(
        (
            &both[0]["run_seconds"],
            &both[0]["run_seconds_most"],
            &both[0]["recorded_by"]
        ),
        (&"500".into(), &"600".into(), &serde_json::json!({"provider": 1})),
        "the first counts, as far as the other does not contradict it"
    );
    assert_eq!(
        scene.seconds(&["--by", "container", "--recorded-by", "user"]),
        of(&[("web", "500")])
    );
    let text = said(&scene.usage(&[]));
    for part in ["has several recordings", "user/laptop has recorded it otherwise"] {
        assert!(text.contains(part), "no `{part}` in {text}");
    }
}

#[test]
fn what_still_runs_counts_up_to_the_collectors_last_word() {
    let mut scene = Scene::set();
    let start = scene.at("web", "start", 1000, (1000, None));
    scene.record(&[start, scene.word("heartbeat", 100, &[])]);
    for printed in ["provider/co…", "provider/collector-1"] {
        assert_eq!(
            scene.network.json("user", &["history", printed])[0]["action"],
            "heartbeat",
            "{printed}"
        );
    }
    let shown = scene
        .network
        .json("developer", &["usage", "--since", "3h", "--by", "container"]);
    assert_eq!(
        (&shown[0]["run_seconds"], &shown[0]["open"], &shown[0]["starts"]),
        (&"900".into(), &1.into(), &1.into())
    );
}

#[test]
fn other_tools_get_the_same_totals_from_an_export() {
    let mut scene = Scene::set();
    // At any time of day, the first run covers at least two days without events.
    let events = [
        scene.life("web", 400_000, 100_000, &[]),
        scene.life("db", 50_000, 49_000, &[]),
    ];
    scene.record(&events.concat());
    let out = scene.network.root().join("export");
    let directory = out.to_str().unwrap();
    let export = |scene: &Scene, what: &str, format: &str| {
        let done = scene
            .network
            .e2l("user", &["export", what, "--format", format, "--out", directory]);
        assert!(done.status.success(), "{}", said(&done));
        said(&done)
    };
    let first = export(&scene, "usage", "parquet");
    assert!(!first.contains(" 0 of them new"), "{first}");
    let (code, totals) = run_python("totals.py", &[&out]);
    assert_eq!(code, Some(0), "{totals}");
    let totals: Value = serde_json::from_str(totals.lines().next().unwrap()).unwrap();
    assert_eq!(
        (&totals[0][1], &totals[1][1], &totals[1][3]),
        (
            &"1000.000000000".into(),
            &"300000.000000000".into(),
            &"150000.000000000000000000".into()
        ),
        "{totals}"
    );
    let again = export(&scene, "usage", "parquet");
    assert!(again.contains(" 0 of them new or changed"), "{again}");

    // A late event changes days that were exported before, also those on which it is not filed.
    let late = scene.life("worker", 400_000, 100_000, &[]);
    scene.record(&late);
    export(&scene, "usage", "parquet");
    let (_, totals) = run_python("totals.py", &[&out]);
    assert!(totals.contains(r#""worker", "300000.000000000""#), "{totals}");

    let since_1970 = scene.life("no-clock", scene.now / SECOND - 1, 10, &[]);
    scene.record(&since_1970);
    export(&scene, "usage", "parquet");
    assert!(!out.join("usage/year=1971").exists());

    let (manifest, genesis) = (
        out.join("usage/_manifest.json"),
        scene.network.root().join("genesis.json"),
    );
    let verify = || {
        let verify = [
            "verify",
            manifest.to_str().unwrap(),
            "--genesis",
            genesis.to_str().unwrap(),
        ];
        scene.network.e2l("user", &verify)
    };
    assert!(verify().status.success(), "{}", said(&verify()));
    let listed: Value = serde_json::from_slice(&std::fs::read(&manifest).unwrap()).unwrap();
    let file = out
        .join("usage")
        .join(listed["files"][0]["path"].as_str().unwrap());
    let mut bytes = std::fs::read(&file).unwrap();
    bytes[20] ^= 1;
    std::fs::write(&file, bytes).unwrap();
    assert_eq!(verify().status.code(), Some(1), "{}", said(&verify()));

    for (what, format) in [("events", "csv"), ("runs", "jsonl")] {
        export(&scene, what, format);
    }
    let other = scene
        .network
        .e2l("user", &["export", "events", "--out", directory]);
    assert_eq!(other.status.code(), Some(2), "another form: {}", said(&other));
}

#[test]
fn what_makes_no_sense_gets_a_clear_sentence() {
    let mut scene = Scene::set();
    let life = scene.life("web", 100, 50, &[]);
    scene.record(&life);
    let cases: [(&[&str], i32, &str); 9] = [
        (&["--recorded-by", "provider/col"], 1, "has recorded nothing"),
        (&["--month", "2026-13"], 2, "is not a month"),
        (&["--month", "2199-01"], 2, "in the future"),
        (&["--since", "1h", "--until", "2h"], 2, "the period is empty"),
        (&["--since", "soon"], 2, "is not a moment"),
        (&["--by", "colour"], 2, "it must be service, image"),
        (&["--of", "service"], 2, "write KEY=VALUE"),
        (
            &["--of", "service=nope"],
            1,
            "no container of service=nope was ever recorded",
        ),
        (&["--recorded-by", "nobody"], 2, "was never an actor"),
    ];
    for (arguments, code, words) in cases {
        let output = scene.network.e2l("developer", &[&["usage"], arguments].concat());
        let text = said(&output);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
        assert!(text.contains(words), "{arguments:?}: {text}");
    }
}

#[test]
fn another_actors_recording_lifts_the_hosts_cap_only_from_the_highest() {
    let mut scene = Scene::set();
    let mut life = scene.life("huge", 200, 100, &[]);
    life[1].facts.as_mut().unwrap().resources = Some(Resources {
        nano_cpus: Some(50 * SECOND),
        ..Resources::default()
    });
    scene.record(&[&[scene.word("engine", 300, &[("cpus", "2")])], &life[..]].concat());
    let done = scene.runtime.block_on(scene.user.submit(life)).unwrap();
    scene.network.wait_until_final(done.height);
    let usage = scene.network.json("developer", &["usage", "--since", "3h"]);
    assert_eq!(
        [&usage[0]["cpu_seconds"], &usage[0]["cpu_seconds_most"]],
        ["200", "5000"]
    );
}
