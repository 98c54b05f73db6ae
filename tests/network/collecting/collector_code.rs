//! What collectors record is decided by a component that the actors approve: real peers, real collectors, the command line.

mod fixture;
mod refused;

use e2l_tests::{
    Network, SmallDisk, TIMEOUT, collector_component, event, failing_collector_component,
    strict_collector_component, wait_until,
};
use e2l_transport::ClientError;
use e2l_transport::wire::refusal::Reason;
use fixture::CollectorNetwork;
use serde_json::Value;

/// Attribute that the strict component hides.
const HIDDEN: &str = "com.docker.swarm.task.id";

fn hides(event: &Value) -> bool {
    event["attributes"].get(HIDDEN).is_none()
}

/// A peer has refused a batch for the code that made it, and says why.
fn assert_other_code(refused: &ClientError, why: &str) {
    let reason = matches!(
        refused,
        ClientError::Refused {
            reason: Reason::OtherCode,
            ..
        }
    );
    assert!(reason, "{refused}");
    assert!(refused.to_string().contains(why), "{refused}");
}

#[test]
fn what_the_actors_approve_is_fetched_checked_used_and_named_while_events_flow() {
    // The collector dates its events at this interval, and goes on for as long as the approvals take.
    const INTERVAL_NANO: i64 = 10_000_000;
    let fixture = CollectorNetwork::start(1);
    let mut collector = fixture.invents(100.0, 1_000_000);
    fixture.wait_for_more_events(200);
    let strict = fixture.deploy(strict_collector_component());
    fixture.wait_for_log(&format!("recorded by this component component={strict}"));
    fixture.wait_for_more_events(800);
    let plain = fixture.deploy(collector_component());
    fixture.wait_for_log(&format!("recorded by this component component={plain}"));
    fixture.wait_for_more_events(200);
    let taken = fixture.spooled_so_far();
    let events = wait_until("these events are final", TIMEOUT, || {
        Some(fixture.events())
            .filter(|events| events.len() as u64 >= taken && !events.last().is_some_and(hides))
    });
    fixture.terminate(&mut collector);

    let stats = fixture.stats();
    let left_out = stats["left_out"].as_i64().unwrap();
    assert!(left_out > 50, "{stats}");
    let time = |event: Option<&Value>| event.unwrap()["time_nano"].as_i64().unwrap();
    let invented = (time(events.last()) - time(events.first()) + INTERVAL_NANO / 2) / INTERVAL_NANO + 1;
    assert_eq!(events.len() as i64 + left_out, invented, "nothing is lost");
    assert_eq!(
        (&stats["recorded_anew"], &stats["component_failures"]),
        (&0.into(), &0.into())
    );
    assert_eq!(stats["component"], plain.to_string());
    let sequences = events.iter().map(|event| event["sequence"].as_u64().unwrap());
    assert!(sequences.eq(1..=events.len() as u64), "each once, in its order");

    // Every batch names what its events were recorded by, and the program that recorded them.
    let named = fixture.batches();
    let kinds: Vec<_> = named.iter().map(|batch| batch.header.component).collect();
    let mut in_turn = kinds.clone();
    in_turn.dedup();
    assert_eq!(in_turn, [None, Some(strict), Some(plain)]);
    let executable = CollectorNetwork::executable();
    assert!(named.iter().all(|batch| batch.header.executable == executable));
    for (batch, component) in named.iter().zip(kinds) {
        for event in CollectorNetwork::events_of(batch) {
            let strictly = component == Some(strict);
            assert_eq!(!event.attributes.contains_key(HIDDEN), strictly, "{event:?}");
            assert!(!strictly || event.action != "kill");
        }
    }

    // All of it holds for whoever has only the genesis.
    let scratch = tempfile::tempdir().unwrap();
    let mut audit = fixture
        .network
        .e2l_command("user", &["peer", "audit", "--replay"]);
    let output = audit.env("TMPDIR", scratch.path()).output().unwrap();
    assert_eq!(scratch.path().read_dir().unwrap().count(), 0, "files are left");
    assert!(output.status.success(), "{}", e2l_tests::said(&output));
}

#[test]
#[ignore = "long"]
fn a_batch_that_names_another_component_is_taken_for_the_grace_and_refused_after_it() {
    let (mut fixture, clock) = (CollectorNetwork::start(2), e2l_tests::HostClock::new());
    fixture.stop_peers();
    for actor in e2l_tests::Network::actors() {
        fixture.network.start_peer_with_clock(actor, &clock);
    }
    let strict = fixture.deploy(strict_collector_component());
    fixture.block_on(async |members| {
        let mut old = members.collector(2, "provider").unwrap();
        let within = old.batch(vec![event("c1", "start")]);
        let within = e2l_tests::TestCollector::encode(within);
        let taken = old.client.submit(within.clone()).await.unwrap();
        assert_eq!(taken.codes.as_ref(), [0], "within the grace");
        // The grace lasts one hour.
        clock.set(3600 + 60);
        let again = old.client.submit(within).await.unwrap();
        assert_eq!(
            (again.height, again.first_index),
            (taken.height, taken.first_index),
            "its original answer"
        );

        let refused = old.clone().submit(vec![event("c1", "die")]).await.unwrap_err();
        assert_other_code(&refused, &strict.to_string());

        let mut calls = old.clone();
        let call = calls.create_event(event("c1", "die"));
        let mut header = calls.header(std::slice::from_ref(&call));
        header.component = Some(strict);
        let batch = e2l_tests::TestCollector::encode(calls.sign(header, vec![call]));
        assert_eq!(calls.client.submit(batch).await.unwrap().codes.as_ref(), [0]);

        // The ledger's time stays beyond the grace when the clocks are set back.
        clock.set(0);
        let mut late = members.collector(1, "provider").unwrap();
        let refused = late.submit(vec![event("c2", "start")]).await.unwrap_err();
        assert_other_code(&refused, &strict.to_string());
    });
}

#[test]
#[ignore = "long"]
fn what_was_signed_before_and_arrives_after_the_grace_is_recorded_anew_and_nothing_is_lost() {
    let mut fixture = CollectorNetwork::start(1);
    fixture.set_limit("collector_grace_ms=0");
    let mut collector = fixture.invents(300.0, 1_000_000);
    wait_until("the first events", TIMEOUT, || {
        (fixture.spooled_so_far() > 300).then_some(())
    });
    // Nobody takes anything any more, and the collector goes on.
    fixture.stop_peers();
    wait_until("a full backlog", TIMEOUT, || {
        (fixture.stats()["spooled"].as_u64().unwrap_or_default() > 900).then_some(())
    });
    fixture.terminate(&mut collector);
    let first = fixture.stats();
    assert!(first["spooled"].as_u64().unwrap() > 800, "{first}");
    fixture.start_peers();
    let strict = fixture.deploy(strict_collector_component());

    let mut collector = fixture.invents(300.0, 50);
    let done = collector.wait().unwrap();
    let log = fixture.network.collector_log(1);
    assert!(done.success(), "{log}");
    assert!(log.contains("recorded anew in another incarnation"), "{log}");
    let second = fixture.stats();
    let (anew, left_out) = (&second["recorded_anew"], second["left_out"].as_u64().unwrap());
    // How many depends on how much had been ordered when the peers stopped.
    assert!(anew.as_u64().unwrap() > 0, "{second}");
    assert!(left_out > 0, "{second}");

    // Every event that was taken is on the ledger once, but for those that the component leaves out.
    let events = fixture.events();
    let invented: Vec<&Value> = events
        .iter()
        .filter(|event| event["type"] == "container")
        .collect();
    let mut distinct: Vec<String> = invented
        .iter()
        .map(|event| format!("{}{}{}", event["actor_id"], event["time_nano"], event["action"]))
        .collect();
    distinct.sort();
    distinct.dedup();
    assert_eq!(distinct.len(), invented.len(), "one is there twice");
    let taken = first["taken"].as_u64().unwrap() + 50;
    assert_eq!(invented.len() as u64 + left_out, taken, "one is lost");
    let gaps: Vec<&Value> = events.iter().filter(|event| event["observed"] == "gap").collect();
    assert_eq!(gaps.len(), 1, "{gaps:?}");
    let said = &gaps[0]["attributes"];
    assert!(
        said["reason"].as_str().unwrap().starts_with("recorded anew"),
        "{said}"
    );
    assert_eq!(said["events"], anew.to_string());

    let batches = fixture.batches();
    let after: Vec<_> = batches
        .iter()
        .filter(|batch| batch.header.incarnation > 1)
        .collect();
    assert!(after.iter().all(|batch| batch.header.component == Some(strict)));
    let hidden = after.iter().flat_map(|batch| CollectorNetwork::events_of(batch));
    assert!(
        hidden
            .into_iter()
            .all(|event| !event.attributes.contains_key(HIDDEN) && event.action != "kill")
    );
    let output = fixture.network.e2l("user", &["peer", "audit", "--replay"]);
    assert!(output.status.success(), "{}", e2l_tests::said(&output));
}

#[test]
#[ignore = "long"]
fn an_event_that_the_component_fails_on_is_recorded_bare_and_marked() {
    const EVENTS: u64 = 800;
    let fixture = CollectorNetwork::start(1);
    fixture
        .network
        .deploy_broken(failing_collector_component(), "collector");
    let failing = CollectorNetwork::digest(failing_collector_component());
    let mut collector = fixture.invents(200.0, EVENTS);
    let done = collector.wait().unwrap();
    assert!(done.success(), "{}", fixture.network.collector_log(1));
    let events = fixture.events();
    assert_eq!(events.len() as u64, EVENTS, "nothing is lost");
    let marks = [
        ("start", "failed: trapped"),
        ("stop", "failed: out of fuel"),
        ("pause", "failed: bad answer"),
        ("unpause", "failed: bad answer"),
        ("kill", "failed: rejected"),
        ("die", "failed: bad answer"),
    ];
    for event in &events {
        assert_eq!(
            (&event["observed"], &event["validation_code"]),
            (&"observed".into(), &"VALID".into())
        );
        let attributes = event["attributes"].as_object().unwrap();
        let mark = marks.iter().find(|(action, _)| event["action"] == *action);
        match mark {
            Some((action, mark)) => {
                let mut names = Vec::from_iter(attributes.keys().map(String::as_str));
                // A start says that it will be restated, and when a run without an end was last alive.
                let of_start = ["event2ledger.restated", "event2ledger.alive_nano"];
                names.retain(|name| *action != "start" || !of_start.contains(name));
                names.sort_unstable();
                assert_eq!(
                    names,
                    ["event2ledger.component", "event2ledger.synthetic"],
                    "{event}"
                );
                assert_eq!(attributes["event2ledger.component"], *mark, "{event}");
            }
            None => assert!(!hides(event) && event["action"] == "create", "{event}"),
        }
        if event["action"] == "die" {
            assert_eq!(
                event["facts"]["exit_code"], 0,
                "what bills are made from stays: {event}"
            );
        }
    }
    assert!(
        fixture
            .batches()
            .iter()
            .all(|batch| batch.header.component == Some(failing))
    );
    assert!(fixture.stats()["component_failures"].as_u64().unwrap() > EVENTS / 2);
    assert!(
        fixture
            .network
            .collector_log(1)
            .contains("does not say how an event is recorded")
    );
}

#[test]
#[ignore = "long"]
fn an_executable_that_is_not_on_the_list_is_refused_until_it_is() {
    const EVENTS: u64 = 600;
    let fixture = CollectorNetwork::start(2);
    let other = "11".repeat(32);
    fixture
        .network
        .decide(&["proposal", "create", "executables", &other]);
    let mut collector = fixture.invents(200.0, EVENTS);
    fixture.wait_for_log("the actors have not approved what this collector runs");
    assert!(collector.try_wait().unwrap().is_none(), "it waits");
    fixture.block_on(async |members| {
        let mut one = members.collector(2, "provider").unwrap();
        let refused = one.submit(vec![event("c1", "start")]).await.unwrap_err();
        assert_other_code(&refused, "is not among those");
    });
    let program = e2l_tests::binary("e2l-collector");
    fixture
        .network
        .decide(&["proposal", "create", "executables", program.to_str().unwrap()]);
    let done = collector.wait().unwrap();
    assert!(done.success(), "{}", fixture.network.collector_log(1));
    assert_eq!(fixture.events().len() as u64, EVENTS, "nothing is lost");
    assert!(
        fixture
            .batches()
            .iter()
            .all(|batch| batch.header.incarnation == 1)
    );
    fixture.network.decide(&["proposal", "create", "executables"]);
}

#[test]
#[ignore = "long"]
fn what_the_genesis_names_needs_no_approval_and_is_used_from_the_first_event() {
    const EVENTS: u64 = 300;
    let fixture = CollectorNetwork::start_on(strict_collector_component(), 1);
    let strict = CollectorNetwork::digest(strict_collector_component());
    let contract = e2l_tests::component().to_str().unwrap();
    fixture.network.decide(&["chaincode", "propose", contract]);
    let done = fixture.invents(300.0, EVENTS).wait().unwrap();
    assert!(done.success(), "{}", fixture.network.collector_log(1));

    let events = fixture.events();
    assert!(!events.is_empty() && events.iter().all(hides));
    let stats = fixture.stats();
    assert_eq!(
        stats["taken"].as_u64().unwrap() + stats["left_out"].as_u64().unwrap(),
        EVENTS
    );
    let batches = fixture.batches();
    assert!(batches.iter().all(|batch| batch.header.component == Some(strict)));
}

#[test]
#[ignore = "long"]
fn one_peer_that_knows_no_change_does_not_bring_the_built_in_rules_back() {
    let mut fixture = CollectorNetwork::start(1);
    // The collector asks this peer first. It is behind, as a liar could pretend to be.
    fixture.network.stop_peer("provider");
    fixture.network.wait_for_leader();
    let strict = fixture.deploy(strict_collector_component());
    assert!(fixture.invents(0.0, 10).wait().unwrap().success());
    for actor in ["developer", "user"] {
        fixture.network.stop_peer(actor);
    }
    fixture.network.start_peer("provider");

    std::fs::remove_file(fixture.network.collector_home(1).join("stats.json")).unwrap();
    let mut collector = fixture.invents(0.0, 7);
    wait_until("it has chosen its component", TIMEOUT, || {
        (fixture.spooled_so_far() > 0).then_some(())
    });
    for actor in ["developer", "user"] {
        fixture.network.start_peer(actor);
    }
    assert!(collector.wait().unwrap().success());
    let views = Network::actors().map(|actor| fixture.network.view(actor).unwrap());
    fixture
        .network
        .wait_for_agreement(views.iter().map(|view| view.transactions).max().unwrap());
    let recorded_by: Vec<_> = fixture
        .batches()
        .iter()
        .map(|batch| batch.header.component)
        .collect();
    assert!(
        recorded_by.len() > 1 && recorded_by.iter().all(|by| *by == Some(strict)),
        "{recorded_by:?}"
    );
}

#[test]
#[ignore = "long"]
fn a_collector_waits_for_room_to_record_its_events_anew() {
    let fixture = CollectorNetwork::start(1);
    let spool = fixture.network.collector_home(1).join("spool");
    let Some(_disk) = SmallDisk::mount(&spool) else {
        return e2l_tests::skip("a renewal on a full disk", "no file system can be mounted");
    };
    fixture.set_limit("collector_grace_ms=0");
    fixture
        .network
        .decide(&["proposal", "create", "executables", &"1".repeat(64)]);
    let mut collector = fixture.invents(0.0, 3000);
    wait_until("a backlog", TIMEOUT, || {
        (fixture.stats()["spooled"] == 3000).then_some(())
    });
    fixture.terminate(&mut collector);
    fixture.deploy(collector_component());
    fixture.network.decide(&["proposal", "create", "executables"]);
    // The component still fits on the disk, but a copy of the backlog does not.
    let filler = spool.join("filler");
    std::fs::write(&filler, vec![0; 24 << 20]).unwrap_err();
    let file = std::fs::File::options().write(true).open(&filler).unwrap();
    file.set_len(file.metadata().unwrap().len() - (1 << 20)).unwrap();

    let mut collector = fixture.invents(0.0, 1);
    fixture.wait_for_log("no room");
    file.set_len(0).unwrap();
    let ended = wait_until("everything is final", TIMEOUT, || collector.try_wait().unwrap());
    assert!(ended.success(), "{}", fixture.network.collector_log(1));
    assert_eq!(
        fixture
            .events()
            .iter()
            .filter(|event| event["type"] == "container")
            .count(),
        3001
    );
}
