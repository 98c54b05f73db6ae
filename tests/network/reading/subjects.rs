//! Who may speak about what, and whose word a reader is shown.

use e2l_event::{Event, EventKind};
use e2l_ledger::swarm::{TASKS_ACTION, TaskList};
use e2l_tests::{Scenario, event, made_up_id, said};
use std::process::Output;
use std::time::{Duration, Instant};

/// What the developer, who has recorded nothing, is shown.
fn history(scenario: &Scenario, arguments: &[&str]) -> Output {
    scenario
        .network
        .e2l("developer", &[&["history"], arguments].concat())
}

fn actions(scenario: &Scenario, arguments: &[&str]) -> Vec<String> {
    let shown = scenario
        .network
        .json("developer", &[&["history"], arguments].concat());
    let events = shown.as_array().unwrap().iter();
    events
        .map(|event| event["action"].as_str().unwrap().to_owned())
        .collect()
}

fn refused(output: &Output, words: &[&str]) {
    let said = said(output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    for word in words {
        assert!(said.contains(word), "no `{word}` in {said}");
    }
}

#[test]
fn nobody_writes_into_anothers_history() {
    let mut scenario = Scenario::start();
    let id = made_up_id("web");
    scenario.record(&[event("web", "create"), event("web", "start")]);

    // The user's administrator, who pays for what ran, says that it has ended.
    let death = serde_json::json!({
        "Type": "container", "Action": "die", "scope": "local", "Actor": { "ID": id, "Attributes": { "exitCode": "0" } },
    });
    let forged = ["chaincode", "invoke", "createEvent", &death.to_string()];
    refused(
        &scenario.network.e2l("user", &forged),
        &["CONTRACT_REJECTED", "createEvent is for collectors"],
    );
    assert_eq!(actions(&scenario, &["web"]), ["create", "start"]);

    // So does the user's collector: that is its own word, and is shown as such.
    scenario.record_as_user(&[event("web", "die")]);
    let both = history(&scenario, &[&id]);
    let words = said(&both);
    assert!(both.status.success(), "{words}");
    for expected in [
        "recorded by provider/collector-1",
        "recorded by user/laptop",
        "these 2 recordings DIFFER",
        "user/laptop has `die`",
    ] {
        assert!(words.contains(expected), "no `{expected}` in {words}");
    }
    let provider = ["--collector", "provider/collector-1"];
    assert_eq!(
        actions(&scenario, &[&[id.as_str()], &provider[..]].concat()),
        ["create", "start"]
    );
    refused(
        &history(&scenario, &[&id, "--collector", "developer/none"]),
        &[
            "developer/none has recorded nothing",
            "provider/collector-1, user/laptop",
        ],
    );

    // A proof names whose word it is, and there is none of both together.
    let file = scenario.network.root().join("web.json");
    let out = ["--out", file.to_str().unwrap()];
    let one_of_two = history(&scenario, &[&[id.as_str()], &out[..]].concat());
    assert_eq!(one_of_two.status.code(), Some(2), "{}", said(&one_of_two));
    let proof = history(&scenario, &[&[id.as_str()], &provider[..], &out[..]].concat());
    assert!(proof.status.success(), "{}", said(&proof));
    let genesis = scenario.network.root().join("genesis.json");
    let verify = [
        "verify",
        file.to_str().unwrap(),
        "--genesis",
        genesis.to_str().unwrap(),
    ];
    let verdict = said(&scenario.network.e2l("user", &verify));
    let whose = format!(
        "of container {id} provider/collector-1 has recorded exactly these 2 events in contract eventdb"
    );
    assert!(verdict.contains(&whose), "{verdict}");
}

#[test]
fn a_name_is_nobodys_to_take() {
    let mut scenario = Scenario::start();
    scenario.record(&[event("web", "start")]);
    // An event whose id is the name, which hid the container once.
    let mut hijack = event("web", "start");
    hijack.actor_id = "web".to_owned();
    let done = scenario
        .runtime
        .block_on(scenario.user.submit(vec![hijack]))
        .unwrap();
    assert_eq!(done.codes.as_ref(), [101]);
    assert_eq!(actions(&scenario, &["web"]), ["start"]);

    // The newest of one actor's containers is shown, and the others are named.
    let mut newer = event("newer", "create");
    newer.attributes.insert("name".to_owned(), "web".to_owned());
    scenario.record(&[newer.clone()]);
    let shown = history(&scenario, &["web"]);
    let words = said(&shown);
    assert!(shown.status.success(), "{words}");
    let (old, new) = (made_up_id("web"), made_up_id("newer"));
    assert!(words.contains(&format!("`web` is {new}")), "{words}");
    assert!(
        words.contains(&format!("{old}  recorded by provider/collector-1")),
        "{words}"
    );

    // Another actor's container of that name takes nobody's place.
    newer.actor_id = made_up_id("foreign");
    scenario.record_as_user(&[newer]);
    refused(
        &history(&scenario, &["web"]),
        &[
            "`web` is the name of 3 objects, and the collectors of different actors do not agree which is the newest",
            "recorded by user/laptop",
            "say whose recordings count",
        ],
    );
    assert_eq!(
        actions(&scenario, &["web", "--collector", "provider/collector-1"]),
        ["create"]
    );
}

#[test]
fn an_old_container_takes_no_running_ones_place_because_another_actor_names_it() {
    let mut scenario = Scenario::start();
    let mut newer = event("newer", "start");
    newer.attributes.insert("name".to_owned(), "web".to_owned());
    scenario.record(&[event("web", "start"), event("web", "die"), newer]);
    assert_eq!(actions(&scenario, &["web"]), ["start"]);
    // One event of the old one, by who has never seen its host.
    scenario.record_as_user(&[event("web", "start")]);
    refused(
        &history(&scenario, &["web"]),
        &["do not agree which is the newest", &made_up_id("newer")],
    );
    assert_eq!(
        actions(&scenario, &["web", "--collector", "provider/collector-1"]),
        ["start"]
    );
}

#[test]
fn no_container_is_called_like_anothers_id() {
    let mut scenario = Scenario::start();
    let called = |name: &str, id: &str| {
        let mut event = event("evil", "create");
        event.attributes.insert("name".to_owned(), name.to_owned());
        event.actor_id = id.to_owned();
        event
    };
    let (web, service) = (made_up_id("web"), "s1s1s1s1s1s1s1s1s1s1s1s1s");
    scenario.record(&[event("web", "start")]);
    assert_eq!(actions(&scenario, &[&web[..12]]), ["start"]);
    assert_eq!(actions(&scenario, &[&web[..40]]), ["start"]);
    // A name that no list has, since the container was filed under another one.
    let id = made_up_id("foo");
    scenario.record_as_user(&[called("foo", &id), {
        let mut end = called(&web[..12], &id);
        end.action = "die".to_owned();
        end
    }]);
    let events = scenario
        .network
        .json("developer", &["events", "--container", &web[..12]]);
    assert_eq!(events.as_array().unwrap().len(), 1, "{events}");
    // A user's collector could be called `provider`.
    let of_actor = said(
        &scenario
            .network
            .e2l("developer", &["events", "--collector", "provider"]),
    );
    assert!(of_actor.contains("--collector provider/NAME"), "{of_actor}");
    scenario.record_as_user(&[
        called(&web[..12], &made_up_id("evil")),
        called(&web, &made_up_id("evil-2")),
        called(service, "evil/3"),
    ]);
    // The short id, as `docker ps` prints it.
    for command in [["history"].as_slice(), &["events", "--container"]] {
        let shown = scenario
            .network
            .e2l("developer", &[command, &[&web[..12]]].concat());
        refused(&shown, &["stands for 2 objects", &web, &made_up_id("evil")]);
    }
    assert_eq!(actions(&scenario, &[&web]), ["start"]);
    // A service that nobody has recorded: what is called like it is another matter.
    refused(
        &history(&scenario, &[service]),
        &[
            "no collector has recorded anything of s1s1",
            "the name of",
            "evil/3",
        ],
    );
}

#[test]
fn containers_of_containerd_are_told_apart_whatever_they_are_called() {
    let mut scenario = Scenario::start();
    let called = |id: &str, action: &str| {
        let mut event = event("x", action);
        event.actor_id = id.to_owned();
        event
    };
    // One called `collector` was taken for a collector, and its events were lost.
    scenario.record(&[
        called("default/collector", "start"),
        called("default/web", "start"),
    ]);
    scenario.record_as_user(&[called("default/web", "die")]);
    assert_eq!(actions(&scenario, &["default/collector"]), ["start"]);
    // Two hosts have one of this name.
    let (provider, user) = ("provider/collector-1", "user/laptop");
    assert_eq!(
        actions(&scenario, &["default/web", "--collector", provider]),
        ["start"]
    );
    assert_eq!(actions(&scenario, &["default/web", "--collector", user]), ["die"]);
    assert_eq!(actions(&scenario, &["default/web"]).len(), 2);
    // What nobody has recorded is proven at once, of whole ids.
    refused(
        &history(&scenario, &["default/none"]),
        &[
            "no collector has recorded anything of default/none",
            "(proven: its list",
        ],
    );
}

#[test]
#[ignore = "long"]
fn false_claims_to_be_tasks_make_no_listing_slow() {
    const EVENTS: usize = 2000;
    let mut scenario = Scenario::start();
    let service = "s2s2s2s2s2s2s2s2s2s2s2s2s";
    let claims = [("task", "never-made"), ("service", service), ("node", "nowhere")];
    let claims = claims.map(|(what, id)| (format!("com.docker.swarm.{what}.id"), id.to_owned()));
    let mut tasks = event("none", TASKS_ACTION);
    (tasks.kind, tasks.actor_id) = (EventKind::Collector, service.to_owned());
    let said = TaskList::attributes(&[], true, 10).remove(0).into_iter();
    tasks.attributes = said.map(|(name, value)| (name.to_owned(), value)).collect();
    scenario.record_as_user(&[tasks]);
    for container in ["plain", "claiming"] {
        let mut one = event(container, "exec_start");
        if container == "claiming" {
            one.attributes.extend(claims.clone());
        }
        for _ in 0..EVENTS / 400 {
            scenario.record_as_user(&vec![one.clone(); 400]);
        }
    }
    let list = |container: &str| {
        let begun = Instant::now();
        let shown = ["events", "--container", container, "--limit", "100000"];
        let shown = scenario.network.json("developer", &shown);
        let shown = shown.as_array().unwrap();
        assert_eq!(shown.len(), EVENTS);
        let doubted = shown.iter().filter(|event| event["swarm"].is_string()).count();
        assert_eq!(doubted, if container == "claiming" { EVENTS } else { 0 });
        begun.elapsed()
    };
    let [plain, claiming] = ["plain", "claiming"].map(|container| {
        let runs = (0..3).map(|_| list(container));
        runs.min().unwrap_or(Duration::MAX)
    });
    assert!(
        claiming < 10 * plain,
        "{claiming:?}, and {plain:?} without claims"
    );
}

#[test]
fn a_made_up_id_hides_neither_a_collector_nor_a_name() {
    let mut scenario = Scenario::start();
    let about = |kind, id: &str, action| Event {
        kind,
        actor_id: id.to_owned(),
        ..event("x", action)
    };
    let (name, short) = ("paymentserviceproduction1", "7061796d");
    scenario.record(&[
        about(
            EventKind::Collector,
            "provider/collector/collector-1",
            "heartbeat",
        ),
        event(name, "start"),
    ]);
    scenario.record_as_user(&[
        about(EventKind::Container, "provider/collector-1", "die"),
        about(EventKind::Service, name, "create"),
        event(short, "die"),
    ]);
    assert_eq!(actions(&scenario, &["provider/collector-1"]), ["heartbeat"]);
    assert_eq!(
        actions(&scenario, &["provider/collector-1", "--collector", "user/laptop"]),
        ["die"]
    );
    assert!(said(&history(&scenario, &[name])).contains(&format!("ALSO the name of {}", made_up_id(name))));
    assert!(said(&history(&scenario, &[short])).contains("is taken as a name"));
    refused(
        &history(&scenario, &["provider/none"]),
        &["no collector has recorded anything of"],
    );
    refused(
        &history(&scenario, &["provider/collector/coll"]),
        &["has sent a report"],
    );
}

#[test]
fn an_event_that_the_contract_rejects_is_named_by_a_gap() {
    let scenario = Scenario::start();
    let service = "s3s3s3s3s3s3s3s3s3s3s3s3s";
    let now = e2l_tests::now_nano();
    let line = serde_json::json!({
        "Type": "service", "Action": "x".repeat(300), "scope": "swarm", "Actor": { "ID": service, "Attributes": {} },
        "time": now / 1_000_000_000, "timeNano": now,
    });
    let file = scenario.network.root().join("rejected.jsonl");
    std::fs::write(&file, format!("{line}\n")).unwrap();
    let mut collector = scenario
        .network
        .collector(2, &["--source", &format!("replay:{}", file.display())]);
    let deadline = Instant::now() + e2l_tests::TIMEOUT;
    while !history(&scenario, &[service]).status.success() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(200));
    }
    collector.kill().unwrap();
    collector.wait().unwrap();
    assert_eq!(actions(&scenario, &[service]), ["gap"]);
}
