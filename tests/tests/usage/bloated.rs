//! A malicious collector records little, and everybody's export would repeat it many times.

use super::Scene;
use e2l_event::Event;
use e2l_tests::said;
use serde_json::Value;

const DAY: i64 = 86_400;

/// Exports as JSON lines. Returns what the command said, and the rows of each file.
fn export(scene: &Scene, what: &str, arguments: &[&str]) -> (String, Vec<Vec<Value>>) {
    let out = scene.network.root().join("export");
    let command = [
        "export",
        what,
        "--format",
        "jsonl",
        "--out",
        out.to_str().unwrap(),
    ];
    let done = scene.network.e2l("user", &[&command, arguments].concat());
    assert!(done.status.success(), "{}", said(&done));
    let read = |name: &str| std::fs::read_to_string(out.join(what).join(name)).unwrap();
    let manifest: Value = serde_json::from_str(&read("manifest.json")).unwrap();
    let files = manifest["files"].as_array().unwrap().iter().map(|file| {
        let text = read(file["path"].as_str().unwrap());
        text.lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect()
    });
    (said(&done), files.collect())
}

#[test]
fn days_long_before_the_genesis_are_exported_on_request() {
    let mut scene = Scene::set();
    let on_day = |days_ago: i64| scene.at("web", "start", days_ago * DAY, (0, None));
    let events: Vec<Event> = (100..220).chain([0]).map(on_day).collect();
    scene.record(&events);
    let (said, files) = export(&scene, "events", &[]);
    assert!(said.contains("20 days before"), "{said}");
    assert_eq!(files.len(), 101);
    assert_eq!(export(&scene, "events", &["--since", "1970-01-01"]).1.len(), 121);
}

#[test]
fn a_run_does_not_repeat_long_texts_of_its_container() {
    let mut scene = Scene::set();
    let long = "x".repeat(40_000);
    scene.record(&scene.life("long", 200, 100, &[("image", &long), ("note", &long)]));
    scene.record(&scene.life("usual", 90, 80, &[("note", "short")]));
    let rows = export(&scene, "runs", &[]).1.concat();
    assert!(rows[0]["labels"].is_null() && rows[0].to_string().len() < 2000);
    assert_eq!(rows[1]["labels"]["note"], "short");
}
