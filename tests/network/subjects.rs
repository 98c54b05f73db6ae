//! Who may speak about what, and whose word a reader is shown.

use e2l_event::{Event, EventKind};
use e2l_ledger::swarm::{TASKS_ACTION, TaskStatement};
use e2l_tests::{Members, Network, TestCollector, event, made_up_id, said};
use std::process::Output;
use std::time::{Duration, Instant};

/// A network, a collector of the provider, and one of the user.
struct Scene {
    network: Network,
    runtime: tokio::runtime::Runtime,
    provider: TestCollector,
    user: TestCollector,
}

impl Scene {
    fn set() -> Self {
        let network = Network::start(2);
        let members = Members::of(&network).unwrap();
        Self {
            provider: members.collector(1, "provider").unwrap(),
            user: TestCollector::issued(&network, &members, "user", "laptop").unwrap(),
            runtime: tokio::runtime::Runtime::new().unwrap(),
            network,
        }
    }

    fn provider_records(&mut self, events: Vec<Event>) {
        let done = self.runtime.block_on(self.provider.submit(events)).unwrap();
        assert!(done.codes.iter().all(|code| *code == 0), "{:?}", done.codes);
        self.network.wait_until_final(done.height);
    }

    fn user_records(&mut self, events: Vec<Event>) {
        let done = self.runtime.block_on(self.user.submit(events)).unwrap();
        assert!(done.codes.iter().all(|code| *code == 0), "{:?}", done.codes);
        self.network.wait_until_final(done.height);
    }

    /// What the developer, who has recorded nothing, is shown.
    fn history(&self, arguments: &[&str]) -> Output {
        self.network.e2l("developer", &[&["history"], arguments].concat())
    }

    fn actions(&self, arguments: &[&str]) -> Vec<String> {
        let shown = self
            .network
            .json("developer", &[&["history"], arguments].concat());
        let events = shown.as_array().unwrap().iter();
        events
            .map(|event| event["action"].as_str().unwrap().to_owned())
            .collect()
    }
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
    let mut scene = Scene::set();
    let id = made_up_id("web");
    scene.provider_records(vec![event("web", "create"), event("web", "start")]);

    // The user's administrator, who pays for what ran, says that it has ended.
    let death = serde_json::json!({
        "Type": "container", "Action": "die", "scope": "local", "Actor": { "ID": id, "Attributes": { "exitCode": "0" } },
    });
    let forged = ["chaincode", "invoke", "createEvent", &death.to_string()];
    refused(
        &scene.network.e2l("user", &forged),
        &["CONTRACT_REJECTED", "createEvent is for collectors"],
    );
    assert_eq!(scene.actions(&["web"]), ["create", "start"]);

    // So does the user's collector: that is its own word, and is shown as such.
    scene.user_records(vec![event("web", "die")]);
    let both = scene.history(&[&id]);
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
        scene.actions(&[&[id.as_str()], &provider[..]].concat()),
        ["create", "start"]
    );
    refused(
        &scene.history(&[&id, "--collector", "developer/none"]),
        &[
            "developer/none has recorded nothing",
            "provider/collector-1, user/laptop",
        ],
    );

    // A proof names whose word it is, and there is none of both together.
    let file = scene.network.root().join("web.json");
    let out = ["--out", file.to_str().unwrap()];
    let one_of_two = scene.history(&[&[id.as_str()], &out[..]].concat());
    assert_eq!(one_of_two.status.code(), Some(2), "{}", said(&one_of_two));
    let proof = scene.history(&[&[id.as_str()], &provider[..], &out[..]].concat());
    assert!(proof.status.success(), "{}", said(&proof));
    let genesis = scene.network.root().join("genesis.json");
    let verify = [
        "verify",
        file.to_str().unwrap(),
        "--genesis",
        genesis.to_str().unwrap(),
    ];
    let verdict = said(&scene.network.e2l("user", &verify));
    let whose = format!(
        "of container {id} provider/collector-1 has recorded exactly these 2 events in contract eventdb"
    );
    assert!(verdict.contains(&whose), "{verdict}");
}

#[test]
fn a_name_is_nobodys_to_take() {
    let mut scene = Scene::set();
    scene.provider_records(vec![event("web", "start")]);
    // An event whose id is the name, which hid the container once.
    let mut hijack = event("web", "start");
    hijack.actor_id = "web".to_owned();
    let done = scene.runtime.block_on(scene.user.submit(vec![hijack])).unwrap();
    assert_eq!(done.codes.as_ref(), [101]);
    assert_eq!(scene.actions(&["web"]), ["start"]);

    // The newest of one actor's containers is shown, and the others are named.
    let mut newer = event("newer", "create");
    newer.attributes.insert("name".to_owned(), "web".to_owned());
    scene.provider_records(vec![newer.clone()]);
    let shown = scene.history(&["web"]);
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
    scene.user_records(vec![newer]);
    refused(
        &scene.history(&["web"]),
        &[
            "`web` is the name of 3 objects, and the collectors of different actors do not agree which is the newest",
            "recorded by user/laptop",
            "say whose recordings count",
        ],
    );
    assert_eq!(
        scene.actions(&["web", "--collector", "provider/collector-1"]),
        ["create"]
    );
}

#[test]
fn an_old_container_takes_no_running_ones_place_because_another_actor_names_it() {
    let mut scene = Scene::set();
    let mut newer = event("newer", "start");
    newer.attributes.insert("name".to_owned(), "web".to_owned());
    scene.provider_records(vec![event("web", "start"), event("web", "die"), newer]);
    assert_eq!(scene.actions(&["web"]), ["start"]);
    // One event of the old one, by who has never seen its host.
    scene.user_records(vec![event("web", "start")]);
    refused(
        &scene.history(&["web"]),
        &["do not agree which is the newest", &made_up_id("newer")],
    );
    assert_eq!(
        scene.actions(&["web", "--collector", "provider/collector-1"]),
        ["start"]
    );
}

#[test]
fn no_container_is_called_like_anothers_id() {
    let mut scene = Scene::set();
    let called = |name: &str, id: &str| {
        let mut event = event("evil", "create");
        event.attributes.insert("name".to_owned(), name.to_owned());
        event.actor_id = id.to_owned();
        event
    };
    let (web, service) = (made_up_id("web"), "s1s1s1s1s1s1s1s1s1s1s1s1s");
    scene.provider_records(vec![event("web", "start")]);
    assert_eq!(scene.actions(&[&web[..12]]), ["start"]);
    assert_eq!(scene.actions(&[&web[..40]]), ["start"]);
    // A name that no list has, since the container was filed under another one.
    let id = made_up_id("foo");
    scene.user_records(vec![called("foo", &id), {
        let mut end = called(&web[..12], &id);
        end.action = "die".to_owned();
        end
    }]);
    let events = scene
        .network
        .json("developer", &["events", "--container", &web[..12]]);
    assert_eq!(events.as_array().unwrap().len(), 1, "{events}");
    // A user's collector could be called `provider`.
    let of_actor = said(
        &scene
            .network
            .e2l("developer", &["events", "--collector", "provider"]),
    );
    assert!(of_actor.contains("--collector provider/NAME"), "{of_actor}");
    scene.user_records(vec![
        called(&web[..12], &made_up_id("evil")),
        called(&web, &made_up_id("evil-2")),
        called(service, "evil/3"),
    ]);
    // The short id, as `docker ps` prints it.
    for command in [["history"].as_slice(), &["events", "--container"]] {
        let shown = scene.network.e2l("developer", &[command, &[&web[..12]]].concat());
        refused(&shown, &["stands for 2 objects", &web, &made_up_id("evil")]);
    }
    assert_eq!(scene.actions(&[&web]), ["start"]);
    // A service that nobody has recorded: what is called like it is another matter.
    refused(
        &scene.history(&[service]),
        &[
            "no collector has recorded anything of s1s1",
            "the name of",
            "evil/3",
        ],
    );
}

#[test]
fn containers_of_containerd_are_told_apart_whatever_they_are_called() {
    let mut scene = Scene::set();
    let called = |id: &str, action: &str| {
        let mut event = event("x", action);
        event.actor_id = id.to_owned();
        event
    };
    // One called `collector` was taken for a collector, and its events were lost.
    scene.provider_records(vec![
        called("default/collector", "start"),
        called("default/web", "start"),
    ]);
    scene.user_records(vec![called("default/web", "die")]);
    assert_eq!(scene.actions(&["default/collector"]), ["start"]);
    // Two hosts have one of this name.
    let (provider, user) = ("provider/collector-1", "user/laptop");
    assert_eq!(
        scene.actions(&["default/web", "--collector", provider]),
        ["start"]
    );
    assert_eq!(scene.actions(&["default/web", "--collector", user]), ["die"]);
    assert_eq!(scene.actions(&["default/web"]).len(), 2);
    // What nobody has recorded is proven at once, of whole ids.
    refused(
        &scene.history(&["default/none"]),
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
    let mut scene = Scene::set();
    let service = "s2s2s2s2s2s2s2s2s2s2s2s2s";
    let claims = [("task", "never-made"), ("service", service), ("node", "nowhere")];
    let claims = claims.map(|(what, id)| (format!("com.docker.swarm.{what}.id"), id.to_owned()));
    let mut tasks = event("none", TASKS_ACTION);
    (tasks.kind, tasks.actor_id) = (EventKind::Collector, service.to_owned());
    let said = TaskStatement::attributes(&[], true, 10).remove(0).into_iter();
    tasks.attributes = said.map(|(name, value)| (name.to_owned(), value)).collect();
    scene.user_records(vec![tasks]);
    for container in ["plain", "claiming"] {
        let mut one = event(container, "exec_start");
        if container == "claiming" {
            one.attributes.extend(claims.clone());
        }
        for _ in 0..EVENTS / 400 {
            scene.user_records(vec![one.clone(); 400]);
        }
    }
    let list = |container: &str| {
        let begun = Instant::now();
        let shown = ["events", "--container", container, "--limit", "100000"];
        let shown = scene.network.json("developer", &shown);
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
    let mut scene = Scene::set();
    let about = |kind, id: &str, action| Event {
        kind,
        actor_id: id.to_owned(),
        ..event("x", action)
    };
    let (name, short) = ("paymentserviceproduction1", "7061796d");
    scene.provider_records(vec![
        about(
            EventKind::Collector,
            "provider/collector/collector-1",
            "heartbeat",
        ),
        event(name, "start"),
    ]);
    scene.user_records(vec![
        about(EventKind::Container, "provider/collector-1", "die"),
        about(EventKind::Service, name, "create"),
        event(short, "die"),
    ]);
    assert_eq!(scene.actions(&["provider/collector-1"]), ["heartbeat"]);
    assert_eq!(
        scene.actions(&["provider/collector-1", "--collector", "user/laptop"]),
        ["die"]
    );
    assert!(said(&scene.history(&[name])).contains(&format!("ALSO the name of {}", made_up_id(name))));
    assert!(said(&scene.history(&[short])).contains("is taken as a name"));
    refused(
        &scene.history(&["provider/none"]),
        &["no collector has recorded anything of"],
    );
    refused(
        &scene.history(&["provider/collector/coll"]),
        &["has sent a report"],
    );
}

#[test]
fn an_event_that_the_contract_rejects_is_named_by_a_gap() {
    let scene = Scene::set();
    let service = "s3s3s3s3s3s3s3s3s3s3s3s3s";
    let now = e2l_tests::now_nano();
    let line = serde_json::json!({
        "Type": "service", "Action": "x".repeat(300), "scope": "swarm", "Actor": { "ID": service, "Attributes": {} },
        "time": now / 1_000_000_000, "timeNano": now,
    });
    let file = scene.network.root().join("rejected.jsonl");
    std::fs::write(&file, format!("{line}\n")).unwrap();
    let mut collector = scene
        .network
        .collector(2, &["--source", &format!("replay:{}", file.display())]);
    let deadline = Instant::now() + e2l_tests::TIMEOUT;
    while !scene.history(&[service]).status.success() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(200));
    }
    collector.kill().unwrap();
    collector.wait().unwrap();
    assert_eq!(scene.actions(&[service]), ["gap"]);
}
