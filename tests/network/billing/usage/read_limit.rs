//! An actor records more than a reader's limit. A question about everybody fails with an error, and one about another actor is answered.

use super::bloated::peak_memory;
use e2l_event::{Event, EventKind};
use e2l_tests::Scenario;
use e2l_tests::{Members, TestCollector, made_up_id, said};

const LIMIT: &str = "4MiB";

/// The provider has recorded the container `web`. The developer then records these events, one in each batch.
fn with_lies(lies: impl FnOnce(&Scenario) -> Vec<Event>) -> Scenario {
    let mut scenario = Scenario::start();
    scenario.record(&scenario.life("web", 200, 100, &[]));
    let members = Members::of(&scenario.network).unwrap();
    let mut liar = TestCollector::issued(&scenario.network, &members, "developer", "liar").unwrap();
    for event in lies(&scenario) {
        let done = scenario.runtime.block_on(liar.submit(vec![event])).unwrap();
        assert_eq!(done.codes.as_ref(), [0]);
    }
    scenario
}

/// The event with 180 KB of empty labels. Decoded, they take ten times that.
fn padded(mut event: Event) -> Event {
    let labels = (0..15_000).map(|number| (format!("{number:04x}"), String::new()));
    event.attributes.extend(labels);
    event
}

/// Runs a command as the user. Returns its exit code, and all that it has written.
fn run(scenario: &Scenario, limit: &str, command: &str) -> (i32, String) {
    let arguments: Vec<&str> = command.split(' ').chain(["--read-limit", limit]).collect();
    let done = scenario.network.e2l("user", &arguments);
    (done.status.code().unwrap(), said(&done))
}

#[track_caller]
fn expect(scenario: &Scenario, limit: &str, command: &str, (code, parts): (i32, &[&str])) {
    let (found, text) = run(scenario, limit, command);
    assert!(
        found == code && parts.iter().all(|part| text.contains(part)),
        "{command}: exit code {found}, {text}"
    );
}

/// Checks that the command takes less than 64 MiB more than one that reads next to nothing.
#[track_caller]
fn expect_little_memory(scenario: &Scenario, limit: &str, command: &str) {
    let peak = |command: &str| peak_memory(scenario, limit, &command.split(' ').collect::<Vec<_>>());
    let (least, taken) = (peak("status collectors"), peak(command));
    assert!(taken < least + 64, "{command}: {taken} MiB, against {least} MiB");
}

#[test]
fn a_flooding_actor_is_read_only_if_the_question_includes_it() {
    let scenario = with_lies(|scenario| {
        let died = |number: u32| padded(scenario.at(&format!("lie-{number}"), "die", 50, (60, Some(50))));
        let mut lies = Vec::from_iter((0..8).map(died));
        lies.extend(vec![padded(scenario.at("web", "update", 150, (200, None))); 8]);
        lies
    });
    let (usage, history) = (
        "usage --since 1h --by container",
        format!("history {}", made_up_id("web")),
    );
    let out = scenario.network.root().join("out");
    let export = format!("export runs --proofs --format jsonl --out {}", out.display());
    for command in [usage, &history, &export] {
        expect(&scenario, LIMIT, command, (3, &["4 MiB", "--read-limit"]));
    }
    expect(
        &scenario,
        LIMIT,
        &format!("{usage} --recorded-by provider"),
        (0, &["web", "0:01:40"]),
    );
    expect(
        &scenario,
        LIMIT,
        &format!("{history} --collector provider"),
        (0, &["all 3 events"]),
    );
    expect(
        &scenario,
        LIMIT,
        &format!("{export} --recorded-by provider"),
        (0, &["1 rows"]),
    );
    expect(&scenario, "1GiB", usage, (0, &["web", "lie-7"]));
}

#[test]
#[ignore = "long"]
fn a_swarm_label_does_not_load_a_whole_history() {
    let service = "s".repeat(25);
    let scenario = with_lies(|scenario| {
        let of_service = |kind: EventKind, event: Event| Event {
            kind,
            actor_id: service.clone(),
            ..event
        };
        let mut events = vec![of_service(EventKind::Service, padded(scenario.report("update", 0, &[]))); 64];
        for (number, event) in (0..).zip(&mut events) {
            // The contract takes the same occurrence only once.
            event.time_nano += number;
        }
        let tasks = Vec::from_iter((0..10_000).map(|task| format!("t{task}@n@1@c{task}"))).join(" ");
        events.push(of_service(
            EventKind::Collector,
            scenario.report("tasks", 0, &[("tasks", &tasks)]),
        ));
        let labels = [
            ("com.docker.swarm.service.id", &*service),
            ("com.docker.swarm.task.id", "t1"),
        ];
        events.push(scenario.life("claims", 20, 10, &labels).remove(0));
        events
    });
    expect_little_memory(&scenario, LIMIT, "events -n 1");
    expect(
        &scenario,
        LIMIT,
        "events -n 1 -o json",
        (3, &["4 MiB", "--read-limit"]),
    );
    expect(&scenario, "64MiB", "events -n 1 -o json", (0, &["contradicted"]));
}

#[test]
fn the_labels_of_many_runs_are_written_one_run_at_a_time() {
    let mut scenario = Scenario::start();
    let names = Vec::from_iter((0..400).map(|number| format!("{number:03}")));
    let labels = Vec::from_iter(names.iter().map(|name| (name.as_str(), "")));
    let mut events = scenario.life("restless", 9000, 8999, &labels);
    events.extend((1..2000).map(|run| scenario.at("restless", "die", 4 * run, (4 * run + 1, Some(4 * run)))));
    scenario.record(&events);
    let command = "usage --since 3h --runs -o jsonl";
    expect_little_memory(&scenario, "64MiB", command);
    let (code, text) = run(&scenario, "64MiB", command);
    assert_eq!((code, text.matches("restless").count()), (0, 2000));
}
