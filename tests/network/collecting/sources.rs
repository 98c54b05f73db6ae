//! What every source of an engine's events must do, on real engines: the contract of `Source`. Real collectors bring what it
//! gives to a real ledger.
//!
//! Each engine goes through the same: lives are told whole, with facts that no label can forge; what happens while the
//! collector is away, or the engine is killed, is told, inferred, or covered by a gap; nothing is told twice; and when all is
//! quiet, what is recorded is what the engine says. Needs root.

mod expected;
mod fixture;
mod ledger;
mod neighbours;

use e2l_tests::{ContainerdEngine, PodmanEngine, PrivateEngine, TIMEOUT, TestEngine, wait_until};
use fixture::EngineFixture;

/// Labels that claim what only the engine and the collector may say.
const FORGED: [&str; 6] = [
    "team=a",
    "exitCode=99",
    "containerExitCode=99",
    "namespace=forged",
    "image=forged",
    "event2ledger.run=forged",
];
const FOREVER: [&str; 2] = ["/bin/sleep", "3600"];

#[test]
fn docker_conforms() {
    if let Some(engine) = PrivateEngine::start("docker_conforms") {
        ends_runs_that_a_lost_spool_has_forgotten(&mut conforms(&engine));
    }
}

#[test]
#[ignore = "long"]
fn podman_conforms() {
    if let Some(engine) = PodmanEngine::start("podman_conforms") {
        conforms(&engine);
    }
}

#[test]
#[ignore = "long"]
fn containerd_conforms() {
    if let Some(engine) = ContainerdEngine::start("containerd_conforms") {
        let mut fixture = conforms(&engine);
        tells_containers_with_one_id_apart(&mut fixture, &engine);
        keeps_gaps_short_on_a_quiet_host(&mut fixture);
        ends_runs_that_a_lost_spool_has_forgotten(&mut fixture);
        ends_containers_that_it_no_longer_selects(&mut fixture);
    }
}

/// After a restart of the collector, no gap reaches back to the last event.
fn keeps_gaps_short_on_a_quiet_host(fixture: &mut EngineFixture<'_>) {
    let id = fixture.create_and_start();
    let quiet = e2l_tests::now_nano();
    let gaps = fixture.wait_for("a heartbeat names a later comparison", |ledger| {
        let heartbeat = ledger.statements("heartbeat").next_back()?;
        let watched: i64 = heartbeat.attributes.get("watched_nano")?.parse().unwrap();
        (watched > quiet).then(|| ledger.gaps().count())
    });
    fixture.kill_collector();
    fixture.pause(&id);
    fixture.start_collector();
    fixture.wait_for("the pause is inferred", |ledger| {
        ledger.of(&id).find(|event| event.action == "pause").cloned()
    });
    let ledger = fixture.ledger();
    let starts: Vec<i64> = ledger
        .gaps()
        .skip(gaps)
        .map(|gap| gap.attributes["from"].parse().unwrap())
        .collect();
    assert!(
        starts.len() >= 2 && starts.iter().all(|from| *from > quiet),
        "{starts:?}, {quiet}"
    );
    fixture.unpause(&id);
}

/// One container ends while the spool is lost, and another runs on.
fn ends_runs_that_a_lost_spool_has_forgotten(fixture: &mut EngineFixture<'_>) {
    let [ended, alive] = ["fate=ended", "fate=alive"].map(|label| fixture.create(&[label], &FOREVER));
    let wait_for_starts = |fixture: &EngineFixture<'_>, count| {
        fixture.wait_for("the start is recorded", |ledger| {
            (ledger.of(&alive).filter(|event| event.action == "start").count() == count).then_some(())
        });
    };
    fixture.start(&ended);
    fixture.start(&alive);
    wait_for_starts(fixture, 1);
    fixture.kill_collector();
    fixture.end(&ended);
    std::fs::remove_dir_all(fixture.network.collector_home(1).join("spool")).unwrap();
    fixture.start_collector();
    wait_for_starts(fixture, 2);
    let usage = fixture
        .network
        .json("developer", &["usage", "--since", "1h", "--by", "label:fate"]);
    let open = ["ended", "alive"].map(|fate| {
        let line = usage
            .as_array()
            .unwrap()
            .iter()
            .find(|line| line["group"] == fate);
        line.unwrap()["open"].clone()
    });
    assert_eq!(open, [0, 1], "{usage}");
}

fn ends_containers_that_it_no_longer_selects(fixture: &mut EngineFixture<'_>) {
    let id = fixture.create_and_start();
    let has = |action: &str, ledger: &ledger::Ledger| {
        ledger.of(&id).any(|event| event.action == action).then_some(())
    };
    fixture.wait_for("the start is recorded", |ledger| has("start", ledger));
    fixture.kill_collector();
    fixture
        .network
        .configure_collector(1, |text| format!("containerd.namespaces = [\"other\"]\n{text}"));
    fixture.start_collector();
    fixture.wait_for("it counts as gone", |ledger| has("destroy", ledger));
}

/// Three customers use one id in turn. The collector is away when the third takes it.
fn tells_containers_with_one_id_apart(fixture: &mut EngineFixture<'_>, engine: &ContainerdEngine) {
    let id = engine.create(&["customer=a"], &FOREVER);
    let replace = |label| {
        engine.end(&id);
        engine.remove(&id);
        engine.create_as(&id, &[label], &FOREVER);
        engine.start(&id);
    };
    let wait_for_start = |fixture: &mut EngineFixture<'_>, earlier| {
        fixture.wait_for("the start is recorded", |ledger| {
            ledger
                .of(&id)
                .filter(|event| event.action == "start")
                .nth(earlier)
                .cloned()
        })
    };
    engine.start(&id);
    wait_for_start(fixture, 0);
    replace("customer=b");
    wait_for_start(fixture, 1);
    fixture.kill_collector();
    replace("customer=c");
    fixture.start_collector();
    wait_for_start(fixture, 2);
    wait_until("each customer has its usage", TIMEOUT, || {
        let usage = fixture
            .network
            .json("user", &["usage", "--since", "1h", "--by", "label:customer"]);
        let has = |customer| {
            usage
                .as_array()
                .unwrap()
                .iter()
                .any(|line| line["group"] == customer)
        };
        ["a", "b", "c"].into_iter().all(has).then_some(())
    });
}

fn conforms(engine: &dyn TestEngine) -> EngineFixture<'_> {
    let mut fixture = EngineFixture::new(engine);
    says_which_engine_it_is(&mut fixture);
    engine.do_something_else();
    tells_a_life(&mut fixture);
    makes_up_for_its_absence(&mut fixture);
    makes_up_for_the_engines_absence(&mut fixture);
    rests(&mut fixture);
    fixture
}

fn says_which_engine_it_is(fixture: &mut EngineFixture<'_>) {
    let (name, version) = fixture.engine.identity();
    let found = fixture.wait_for("it says which engine it is", |ledger| {
        ledger
            .statements("engine")
            .next_back()
            .map(|event| event.attributes.clone())
    });
    assert_eq!(
        (found["name"].as_str(), found["version"].as_str()),
        (name, version.as_str())
    );
    assert!(
        !found["api"].is_empty() && found["address"].starts_with("unix://"),
        "{found:?}"
    );
}

fn tells_a_life(fixture: &mut EngineFixture<'_>) {
    let engine = fixture.engine;
    let id = fixture.create(&FORGED, &FOREVER);
    fixture.start(&id);
    fixture.exec(&id, 3);
    fixture.pause(&id);
    fixture.unpause(&id);
    fixture.end(&id);
    fixture.start(&id);
    let second = engine.state(&id).unwrap();
    fixture.end(&id);
    let last = engine.state(&id).unwrap();
    // What is removed at once is inspected too late.
    fixture.check("a life");
    fixture.remove(&id);
    fixture.check("its end");

    let events = fixture.ledger();
    let told: Vec<&str> = events.core(&id).map(ledger::word).collect();
    let expected = [
        "create",
        "start",
        "exec_start",
        "exec_die",
        "pause",
        "unpause",
        "die",
        "start",
        "die",
        "destroy",
    ];
    assert_eq!(
        told, expected,
        "the words of the ledger, in the order of what happened"
    );
    for event in events.of(&id) {
        assert_eq!(event.observation, e2l_event::Observation::Observed, "{event:#?}");
        let attribute = |name: &str| event.attributes.get(name).map(String::as_str);
        assert_ne!(attribute("event2ledger.run"), Some("forged"), "{event:#?}");
        assert_ne!(attribute("image"), Some("forged"), "{event:#?}");
        assert!(
            engine.identity().0 != "containerd" || attribute("namespace") != Some("forged"),
            "{event:#?}"
        );
    }
    let create = events.core(&id).next().unwrap();
    assert_eq!(create.attributes["team"], "a", "labels are recorded");
    let facts = create.facts.as_ref().expect("facts of the image");
    assert!(
        facts.image_digest.as_ref().unwrap().starts_with("sha256:"),
        "{facts:?}"
    );
    // Where the engine tells the moments, they are its own, to the nanosecond.
    let die = events.core(&id).rfind(|event| event.action == "die").unwrap();
    let facts = die.facts.as_ref().expect("facts of the end");
    for (engines, recorded) in [
        (second.started_nano, facts.started_nano),
        (last.finished_nano, facts.finished_nano),
    ] {
        assert!(engines.is_none_or(|nano| recorded == Some(nano)), "{die:#?}");
    }
}

fn makes_up_for_its_absence(fixture: &mut EngineFixture<'_>) {
    let running = fixture.create_and_start();
    let paused = fixture.create_and_start();
    let dead = fixture.create_and_start();
    fixture.end(&dead);
    let untouched = fixture.create_and_start();
    fixture.check("before it is killed");
    let gaps = fixture.ledger().gaps().count();

    fixture.kill_collector();
    fixture.end(&running);
    fixture.pause(&paused);
    fixture.remove(&dead);
    let later = fixture.create_and_start();
    let short = fixture.create_and_start();
    fixture.end(&short);
    fixture.start_collector();
    fixture.check("after it was away");
    if fixture.engine.remembers() {
        let ledger = fixture.ledger();
        let more: Vec<_> = ledger.gaps().skip(gaps).collect();
        assert!(more.is_empty(), "the engine remembers all of it: {more:#?}");
    }
    fixture.unpause(&paused);
    for id in [&paused, &untouched, &later] {
        fixture.end(id);
    }
    fixture.check("after it is back");
}

fn makes_up_for_the_engines_absence(fixture: &mut EngineFixture<'_>) {
    let killed = fixture.create_and_start();
    let spared = fixture.create_and_start();
    fixture.check("before the engine is killed");
    fixture.kill_engine(&killed);
    fixture.check("after the engine was killed");
    if fixture.engine.spares_containers() {
        assert!(fixture.engine.state(&spared).unwrap().alive);
        fixture.end(&spared);
        fixture.check("what lived on has ended");
    }
}

/// What is recorded is what the engine says, and stays so.
fn rests(fixture: &mut EngineFixture<'_>) {
    let alive = fixture.create_and_start();
    fixture.check("before it rests");
    let before = fixture.ledger();
    let (inferred, gaps) = (before.inferred().count(), before.gaps().count());
    let inventories = before.statements("inventory").count();
    let rested = fixture.wait_for("three more comparisons", |ledger| {
        (ledger.statements("inventory").count() >= inventories + 3).then(|| ledger.clone())
    });
    assert_eq!(
        (rested.inferred().count(), rested.gaps().count()),
        (inferred, gaps),
        "a comparison finds nothing new where nothing happens: {:#?}",
        rested.inferred().next_back()
    );
    let inventory = rested.statements("inventory").next_back().unwrap();
    let listed: Vec<&str> = inventory.attributes["containers"]
        .split(' ')
        .filter_map(|one| one.split('@').next())
        .filter(|id| !id.is_empty())
        .collect();
    assert_eq!(listed, fixture.alive(), "{alive} runs");
    let known = |event: &&e2l_event::Event| event.kind == e2l_event::EventKind::Container;
    let strangers = rested
        .events
        .iter()
        .filter(known)
        .filter(|event| event.actor_id.starts_with("moby/"));
    assert_eq!(
        strangers.count(),
        0,
        "Docker's containers are its own collector's"
    );
    fixture.assert_all_actors_agree();
}
