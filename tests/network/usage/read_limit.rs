//! An actor records more than a reader's limit. The reader leaves that actor out, says so, and shows what the others have recorded.

use super::Scene;
use super::bloated::peak_memory;
use crate::console::console_leaves_out;
use e2l_event::{Event, EventKind};
use e2l_tests::{Members, TestCollector, made_up_id, said};
use serde_json::Value;

const LIMIT: &str = "4MiB";

/// The provider has recorded the container `web`. The developer then records these events, one in each batch.
fn with_lies(lies: impl FnOnce(&Scene) -> Vec<Event>) -> Scene {
    let mut scene = Scene::set();
    scene.record(&scene.life("web", 200, 100, &[]));
    let members = Members::of(&scene.network).unwrap();
    let mut liar = TestCollector::issued(&scene.network, &members, "developer", "liar").unwrap();
    for event in lies(&scene) {
        let done = scene.runtime.block_on(liar.submit(vec![event])).unwrap();
        assert_eq!(done.codes.as_ref(), [0]);
    }
    scene
}

/// The event with 240 KB of empty labels. Decoded, they take ten times that.
fn padded(mut event: Event) -> Event {
    let labels = (0..20_000).map(|number| (format!("{number:04x}"), String::new()));
    event.attributes.extend(labels);
    event
}

/// Runs a command as the user. Returns its exit code, and all that it has written.
fn run(scene: &Scene, limit: &str, command: &str) -> (i32, String) {
    let arguments: Vec<&str> = command.split(' ').chain(["--read-limit", limit]).collect();
    let done = scene.network.e2l("user", &arguments);
    (done.status.code().unwrap(), said(&done))
}

#[track_caller]
fn expect(scene: &Scene, limit: &str, command: &str, (code, parts): (i32, &[&str])) {
    let (found, text) = run(scene, limit, command);
    assert!(
        found == code && parts.iter().all(|part| text.contains(part)),
        "{command}: exit code {found}, {text}"
    );
}

/// Checks that the command takes less than 64 MiB more than one that reads next to nothing.
#[track_caller]
fn expect_little_memory(scene: &Scene, limit: &str, command: &str) {
    let peak = |command: &str| peak_memory(scene, limit, &command.split(' ').collect::<Vec<_>>());
    let (least, taken) = (peak("collectors"), peak(command));
    assert!(taken < least + 64, "{command}: {taken} MiB, against {least} MiB");
}

#[test]
#[ignore = "long"]
fn usage_exports_and_the_console_say_whom_they_leave_out() {
    let scene = with_lies(|scene| {
        let died = |number: u32| padded(scene.at(&format!("lie-{number}"), "die", 50, (60, Some(50))));
        (0..64).map(died).collect()
    });
    let usage = "usage --since 1h --by container";
    expect_little_memory(&scene, LIMIT, usage);
    expect(
        &scene,
        LIMIT,
        usage,
        (3, &["web", "0:01:40", "incomplete", "developer", "4 MiB"]),
    );
    assert!(!run(&scene, LIMIT, usage).1.contains("lie-"));
    expect(&scene, "developer=0", usage, (0, &["web", "LEFT OUT"]));
    expect(&scene, "4MiB,developer=1GiB", usage, (0, &["web", "lie-63"]));
    expect(
        &scene,
        LIMIT,
        &format!("{usage} --recorded-by provider"),
        (0, &["web"]),
    );
    expect(
        &scene,
        LIMIT,
        &format!("{usage} --recorded-by developer"),
        (0, &["lie-63"]),
    );
    expect(&scene, "develper=0", usage, (2, &["never an actor"]));
    // Nobody is left out of its own reading.
    assert!(said(&scene.usage(&["--by", "container", "--read-limit", LIMIT])).contains("lie-63"));

    console_leaves_out(&scene.network, LIMIT, ("developer", &made_up_id("web")));

    let path = |name: &str| scene.network.root().join(name).to_str().unwrap().to_owned();
    let export = |out: &str| format!("export runs --proofs --format jsonl --out {}", path(out));
    expect(
        &scene,
        LIMIT,
        &export("refused"),
        (3, &["is not exported", "ACTOR=0"]),
    );
    expect(
        &scene,
        "developer=0",
        &export("out"),
        (0, &["1 rows", "LEFT OUT"]),
    );
    expect(
        &scene,
        LIMIT,
        &export("out"),
        (2, &["an export that leaves out developer"]),
    );
    let manifest = path("out/runs/manifest.json");
    let verify = format!("verify {manifest} --genesis {}", path("genesis.json"));
    expect(
        &scene,
        LIMIT,
        &verify,
        (0, &["valid", "WITHOUT what developer has recorded"]),
    );
    let mut forged: Value = serde_json::from_slice(&std::fs::read(&manifest).unwrap()).unwrap();
    forged.as_object_mut().unwrap().remove("without");
    std::fs::write(&manifest, forged.to_string()).unwrap();
    assert_eq!(run(&scene, LIMIT, &verify).0, 1);
}

#[test]
#[ignore = "long"]
fn a_padded_second_recording_does_not_hide_the_first() {
    let scene = with_lies(|scene| vec![padded(scene.at("web", "update", 150, (200, None))); 64]);
    let id = made_up_id("web");
    let (history, events) = (format!("history {id}"), format!("events --container {id}"));
    expect_little_memory(&scene, LIMIT, &history);
    expect(
        &scene,
        LIMIT,
        &history,
        (
            3,
            &[
                "all 3 events that provider/",
                "what developer has recorded is LEFT OUT",
            ],
        ),
    );
    expect(
        &scene,
        LIMIT,
        &format!("{history} --collector developer"),
        (0, &["all 64 events"]),
    );
    // `events` leaves nobody out: it reads the blocks instead.
    expect_little_memory(&scene, LIMIT, &events);
    expect(&scene, LIMIT, &events, (0, &["67 events"]));
}

#[test]
#[ignore = "long"]
fn a_swarm_label_does_not_load_a_whole_history() {
    let service = "s".repeat(25);
    let scene = with_lies(|scene| {
        let of_service = |kind: EventKind, event: Event| Event {
            kind,
            actor_id: service.clone(),
            ..event
        };
        let mut events = vec![of_service(EventKind::Service, padded(scene.word("update", 0, &[]))); 64];
        for (number, event) in (0..).zip(&mut events) {
            // The contract takes the same occurrence only once.
            event.time_nano += number;
        }
        let tasks = Vec::from_iter((0..10_000).map(|task| format!("t{task}@n@1@c{task}"))).join(" ");
        events.push(of_service(
            EventKind::Collector,
            scene.word("tasks", 0, &[("tasks", &tasks)]),
        ));
        let labels = [
            ("com.docker.swarm.service.id", &*service),
            ("com.docker.swarm.task.id", "t1"),
        ];
        events.push(scene.life("claims", 20, 10, &labels).remove(0));
        events
    });
    expect_little_memory(&scene, LIMIT, "events -n 1");
    expect(
        &scene,
        LIMIT,
        "events -n 1 -o json",
        (0, &["unconfirmed", "not compared"]),
    );
    expect(&scene, "64MiB", "events -n 1 -o json", (0, &["contradicted"]));
}

#[test]
fn the_labels_of_many_runs_are_written_one_run_at_a_time() {
    let mut scene = Scene::set();
    let names = Vec::from_iter((0..400).map(|number| format!("{number:03}")));
    let labels = Vec::from_iter(names.iter().map(|name| (name.as_str(), "")));
    let mut events = scene.life("restless", 9000, 8999, &labels);
    events.extend((1..2000).map(|run| scene.at("restless", "die", 4 * run, (4 * run + 1, Some(4 * run)))));
    scene.record(&events);
    let command = "usage --since 3h --runs -o jsonl";
    expect_little_memory(&scene, "64MiB", command);
    let (code, text) = run(&scene, "64MiB", command);
    assert_eq!((code, text.matches("restless").count()), (0, 2000));
}
