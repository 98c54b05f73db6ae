//! A malicious collector records little, and everybody's export would repeat it many times.

use e2l_event::{Event, Observation};
use e2l_tests::Scenario;
use e2l_tests::{LyingPeer, Members, TestCollector, made_up_id, process_memory, said};
use serde_json::Value;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const DAY: i64 = 86_400;

/// Exports as JSON lines. Returns what the command said, and the rows of each file.
fn export(scenario: &Scenario, what: &str, arguments: &[&str]) -> (String, Vec<Vec<Value>>) {
    let out = scenario.network.root().join("export");
    let command = [
        "export",
        what,
        "--format",
        "jsonl",
        "--out",
        out.to_str().unwrap(),
    ];
    let done = scenario.network.e2l("user", &[&command, arguments].concat());
    assert!(done.status.success(), "{}", said(&done));
    let read = |name: &str| std::fs::read_to_string(out.join(what).join(name)).unwrap();
    let manifest: Value = serde_json::from_str(&read("_manifest.json")).unwrap();
    let files = manifest["files"].as_array().unwrap().iter().map(|file| {
        let text = read(file["path"].as_str().unwrap());
        text.lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect()
    });
    (said(&done), files.collect())
}

#[test]
#[ignore = "long"]
fn days_long_before_the_genesis_are_exported_on_request() {
    let mut scenario = Scenario::start();
    let on_day = |days_ago: i64| scenario.at("web", "start", days_ago * DAY, (0, None));
    let events: Vec<Event> = (2000..2120).chain([0]).map(on_day).collect();
    scenario.record(&events);
    let (said, files) = export(&scenario, "events", &[]);
    assert!(said.contains("20 days before"), "{said}");
    assert_eq!(files.len(), 101);
    assert_eq!(
        export(&scenario, "events", &["--since", "1970-01-01"]).1.len(),
        121
    );
}

#[test]
fn a_run_does_not_repeat_long_texts_of_its_container() {
    let mut scenario = Scenario::start();
    let long = "x".repeat(40_000);
    scenario.record(&scenario.life("long", 200, 100, &[("image", &long), ("note", &long)]));
    scenario.record(&scenario.life("usual", 90, 80, &[("note", "short")]));
    let rows = export(&scenario, "runs", &[]).1.concat();
    assert!(rows[0]["labels"].is_null() && rows[0].to_string().len() < 2000);
    assert_eq!(rows[1]["labels"]["note"], "short");
}

/// The developer's made-up collectors: each says once that it is there.
const MADE_UP: usize = 60;

/// A ledger with one container of the provider, the made-up collectors, and their events on so many old days. The user's peer is replaced by
/// one that counts its answers.
fn with_made_up_collectors(old_days: i64) -> (Scenario, LyingPeer, Arc<AtomicUsize>) {
    let mut scenario = Scenario::start();
    scenario.record(&scenario.life("web", 20, 10, &[]));
    let members = Members::of(&scenario.network).unwrap();
    for number in 0..MADE_UP {
        let name = format!("made-up-{number}");
        let mut collector = TestCollector::issued(&scenario.network, &members, "developer", &name).unwrap();
        let mut events = vec![Event {
            actor_id: collector.member().to_string(),
            ..scenario.report("heartbeat", 0, &[])
        }];
        if number == 0 {
            let on_day =
                |day: i64| scenario.life(&format!("old-{day}"), (40 + day) * DAY, (40 + day) * DAY - 1, &[]);
            events.extend((0..old_days).flat_map(on_day));
        }
        scenario.runtime.block_on(collector.submit(events)).unwrap();
    }
    scenario.network.stop_peer("user");
    let answers = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&answers);
    let count = Arc::new(move |_: &mut Vec<u8>| {
        counter.fetch_add(1, Ordering::Relaxed);
    });
    let peer = LyingPeer::start(&members, "user", "provider", count).unwrap();
    (scenario, peer, answers)
}

#[test]
#[ignore = "long"]
fn an_export_reads_each_collector_once_however_many_days_it_has() {
    let (scenario, _peer, answers) = with_made_up_collectors(30);
    assert_eq!(export(&scenario, "runs", &[]).1.concat().len(), 31);
    let answers = answers.load(Ordering::Relaxed);
    assert!((MADE_UP..4 * MADE_UP + 10 * 30).contains(&answers), "{answers}");
}

#[test]
#[ignore = "long"]
fn ids_that_many_collectors_make_up_are_not_looked_up_one_by_one() {
    let (scenario, _peer, answers) = with_made_up_collectors(0);
    let members = Members::of(&scenario.network).unwrap();
    for number in 0..4 {
        let name = format!("inventor-{number}");
        let mut collector = TestCollector::issued(&scenario.network, &members, "developer", &name).unwrap();
        let ids = Vec::from_iter((0..400).map(|id| made_up_id(&format!("{number}-{id}"))));
        let inventory = Event {
            actor_id: collector.member().to_string(),
            ..scenario.report("inventory", 0, &[("containers", &ids.join(" "))])
        };
        scenario
            .runtime
            .block_on(collector.submit(vec![inventory]))
            .unwrap();
    }
    let usage = scenario.network.json("user", &["usage", "--since", "1h"]);
    assert_eq!(usage.as_array().unwrap().len(), 1);
    let answers = answers.load(Ordering::Relaxed);
    assert!((MADE_UP..400).contains(&answers), "{answers}");
}

#[test]
#[ignore = "long"]
fn what_one_actor_has_recorded_is_read_without_the_others_collectors() {
    let (scenario, _peer, answers) = with_made_up_collectors(1);
    let only = ["--recorded-by", "provider"];
    let usage = scenario
        .network
        .json("user", &[&["usage", "--since", "1h"], &only[..]].concat());
    assert_eq!(usage.as_array().unwrap().len(), 1);
    assert!((1..MADE_UP / 2).contains(&answers.swap(0, Ordering::Relaxed)));
    let rows = export(&scenario, "runs", &[&only[..], &["--proofs"]].concat())
        .1
        .concat();
    assert!(answers.load(Ordering::Relaxed) < MADE_UP);
    assert_eq!(rows.len(), 1, "{rows:?}");

    // Nobody takes it for everything, or mixes it with another export.
    let path = |name: &str| scenario.network.root().join(name).to_str().unwrap().to_owned();
    let (manifest, genesis) = (path("export/runs/_manifest.json"), path("genesis.json"));
    let verify = || {
        scenario
            .network
            .e2l("user", &["verify", &manifest, "--genesis", &genesis])
    };
    let verified = said(&verify());
    assert!(
        verified.contains("valid") && verified.contains("ONLY what provider has recorded"),
        "{verified}"
    );
    let all = ["export", "runs", "--format", "jsonl", "--out", &path("export")];
    assert!(said(&scenario.network.e2l("user", &all)).contains("an export of something else"));
    let mut forged: Value = serde_json::from_slice(&std::fs::read(&manifest).unwrap()).unwrap();
    forged.as_object_mut().unwrap().remove("recorded_by");
    std::fs::write(&manifest, forged.to_string()).unwrap();
    assert_eq!(verify().status.code(), Some(1));
}

#[test]
fn a_container_is_not_hidden_by_an_empty_recording_that_comes_first() {
    let mut scenario = Scenario::start();
    let life = scenario.life("victim", 700, 100, &[]);
    let members = Members::of(&scenario.network).unwrap();
    let mut liar = TestCollector::issued(&scenario.network, &members, "developer", "liar").unwrap();
    scenario
        .runtime
        .block_on(liar.submit(life[..1].to_vec()))
        .unwrap();
    scenario.record(&life);
    let shown = said(&super::usage(&scenario, &["--by", "container"]));
    assert!(
        shown.contains("victim") && shown.contains("provider/collector-1"),
        "{shown}"
    );
    let rows = export(&scenario, "usage", &[]).1.concat();
    assert!(!rows.is_empty(), "{rows:?}");
}

/// Runs `e2l` with a read limit, and returns the most memory that it has had, MiB.
pub fn peak_memory(scenario: &Scenario, limit: &str, arguments: &[&str]) -> u64 {
    let mut command = scenario.network.e2l_command("user", arguments);
    let mut child = command
        .env("E2L_READ_LIMIT", limit)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut peak = 0;
    while child.try_wait().unwrap().is_none() {
        peak = peak.max(process_memory(child.id(), "VmHWM").unwrap_or_default() >> 20);
        std::thread::sleep(std::time::Duration::from_millis(2));
    }
    // 1 says that nothing was found, and 3 that the read limit was reached.
    assert!(
        matches!(child.wait().unwrap().code(), Some(0 | 1 | 3)),
        "{arguments:?}"
    );
    peak
}

#[test]
#[ignore = "long"]
fn readers_do_not_keep_what_another_actor_has_padded() {
    let mut scenario = Scenario::start();
    scenario.record(&scenario.life("web", 200, 100, &[]));
    let members = Members::of(&scenario.network).unwrap();
    let mut liar = TestCollector::issued(&scenario.network, &members, "developer", "liar").unwrap();
    let padding = "x".repeat(250_000);
    let gap = Event {
        observation: Observation::Gap,
        actor_id: liar.member().to_string(),
        ..scenario.report("gap", 0, &[("from", "1"), ("to", "2"), ("reason", &padding)])
    };
    for round in 0..450 {
        let mut events = vec![gap.clone(), gap.clone()];
        for number in 0..2 {
            let mut created = scenario.at(&format!("{round}-{number}"), "create", 0, (0, None));
            created.attributes.insert("name".to_owned(), padding.clone());
            events.push(created);
        }
        let done = scenario.runtime.block_on(liar.submit(events)).unwrap();
        assert_eq!(done.codes.as_ref(), [0; 4]);
    }
    let commands = [
        "events --type container --action die -n 5",
        "events --container web",
        "history nobody",
        "usage --since 1h --recorded-by provider",
        // The day before has no containers, but all gaps are read.
        "usage --since 4d --until 3d",
    ];
    let peaks =
        commands.map(|command| peak_memory(&scenario, "512MiB", &command.split(' ').collect::<Vec<_>>()));
    println!("{commands:?}: {peaks:?} MiB");
    assert!(
        peaks.iter().all(|peak| *peak < 150),
        "{commands:?}: {peaks:?} MiB"
    );
}
