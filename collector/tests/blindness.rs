//! What a collector says while it does not see what happens: an engine that hangs, a proxy that refuses requests. And that no label
//! makes it blind.

use crate::support::fake_engine::FakeEngine;
use e2l_collector::SharedStats;
use e2l_collector::source::{DockerSource, EngineOptions, Resume, Source, SourceItem, SourceSpec};
use e2l_ledger::event::Event;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Reads an engine that is asked for its state, and whether it is there, all the time.
fn read(engine: &FakeEngine) -> (SharedStats, mpsc::Receiver<SourceItem>) {
    let (sender, events) = mpsc::channel(1024);
    let stats = SharedStats::default();
    let options = EngineOptions {
        reconcile_every: Some(Duration::from_millis(100)),
        pulse: Duration::from_millis(100),
        ..EngineOptions::default()
    };
    let spec = SourceSpec::Socket(engine.socket().to_owned());
    let source = DockerSource::new(&spec, options, stats.clone());
    tokio::spawn(Box::new(source).run(Resume::default(), sender));
    (stats, events)
}

/// Polls the active alarms until their joined messages satisfy `predicate`, and returns that string.
///
/// The string is empty if no alarm is active. Panics after `TIMEOUT`.
async fn wait_for_alarms(stats: &SharedStats, predicate: impl Fn(&str) -> bool) -> String {
    let found = async {
        loop {
            let said = stats.get().alarm_messages().join("; ");
            if predicate(&said) {
                return said;
            }
            sleep(Duration::from_millis(5)).await;
        }
    };
    let found = timeout(TIMEOUT, found).await;
    found.unwrap_or_else(|_| panic!("the alarms are {:?}", stats.get().alarm_messages()))
}

/// The next event of a container.
async fn next(events: &mut mpsc::Receiver<SourceItem>) -> Event {
    loop {
        let given = timeout(TIMEOUT, events.recv()).await;
        if let SourceItem::Event(sourced) = given.unwrap().unwrap()
            && sourced.number > 0
        {
            return sourced.event;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_engine_that_hangs_is_not_taken_for_one_where_nothing_happens() {
    let engine = FakeEngine::start(0);
    let (stats, mut events) = read(&engine);
    engine.followed(1).await;
    wait_for_alarms(&stats, str::is_empty).await;
    engine.hang(true);
    let said = wait_for_alarms(&stats, |said| !said.is_empty()).await;
    assert!(said.contains("GET /_ping: no answer within 0.1 s"), "{said}");
    engine.hang(false);
    wait_for_alarms(&stats, str::is_empty).await;
    engine.emit([engine.now_nano()].into_iter());
    assert_eq!(next(&mut events).await.action, "exec_die");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_proxy_refuses_is_named_for_as_long_as_it_does() {
    let engine = FakeEngine::start(0);
    for refused in ["/version", "/info", "/events", "/containers/json"] {
        engine.refuse(Some(refused));
        let (stats, _events) = read(&engine);
        let request = format!("GET {refused}: 403 Forbidden: by a proxy");
        let said = wait_for_alarms(&stats, |said| said.contains(&request)).await;
        assert!(said.contains("allow this request"), "{said}");
        engine.refuse(None);
        wait_for_alarms(&stats, str::is_empty).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn facts_that_a_proxy_refuses_are_not_missing_without_a_word() {
    let engine = FakeEngine::start(0);
    let (stats, mut events) = read(&engine);
    engine.followed(1).await;
    wait_for_alarms(&stats, str::is_empty).await;
    let die = |nano: i64| {
        format!(
            r#"{{"Type":"container","Action":"die","Actor":{{"ID":"c1"}},"scope":"local","timeNano":{nano}}}"#
        )
    };
    engine.refuse(Some("/containers/c1"));
    engine.emit_line(die(engine.now_nano()));
    assert_eq!(next(&mut events).await.facts, None);
    wait_for_alarms(&stats, |said| said.contains("GET /containers/c1/json: 403")).await;
    // That it is gone is no refusal.
    engine.refuse(None);
    engine.emit_line(die(engine.now_nano()));
    next(&mut events).await;
    wait_for_alarms(&stats, str::is_empty).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn labels_of_any_length_hide_neither_their_container_nor_others() {
    let engine = FakeEngine::start(0);
    let create = |id: &str, label: usize| {
        format!(
            r#"{{"Type":"container","Action":"create","Actor":{{"ID":"{id}","Attributes":{{"name":"web","x":"{}"}}}},"scope":"local","timeNano":{}}}"#,
            "y".repeat(label),
            engine.now_nano()
        )
    };
    // One is remembered when the reading begins, one comes while it goes on.
    engine.emit_line(create("c1", 3 << 20));
    let (stats, mut events) = read(&engine);
    let first = next(&mut events).await;
    engine.followed(1).await;
    engine.emit_line(create("c2", 2 << 20));
    engine.emit_line(create("c3", 9));
    let others = [next(&mut events).await, next(&mut events).await];
    assert_eq!(
        [&first, &others[0], &others[1]].map(|event| event.actor_id.as_str()),
        ["c1", "c2", "c3"]
    );
    for event in [&first, &others[0]] {
        assert_eq!(event.attributes["name"], "web");
        assert!(event.encode().len() < 1000);
    }
    assert_eq!(others[1].attributes["x"].len(), 9);
    wait_for_alarms(&stats, str::is_empty).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn comparisons_do_not_read_old_events_again() {
    let engine = FakeEngine::start(0);
    let (_stats, mut events) = read(&engine);
    tokio::spawn(async move { while events.recv().await.is_some() {} });
    engine.followed(1).await;
    let replays = async |count| {
        while !engine.replayed().contains(&count) {
            sleep(Duration::from_millis(5)).await;
        }
    };
    let now = engine.now_nano();
    engine.emit(now - 200..now);
    timeout(TIMEOUT, replays(1)).await.unwrap();
    // After a step of the clock, only a whole reading shows that nothing was missed.
    engine.emit([now - 1000].into_iter());
    timeout(TIMEOUT, replays(201)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thousands_of_padded_containers_stop_no_comparison() {
    let engine = FakeEngine::start(0);
    // Events keep a label of this name, however long they are.
    let labels = format!(r#""name":"{}","#, "x".repeat(1000)).repeat(32);
    let container =
        |id| format!(r#"{{"Names":["/}}"],"Labels":{{{labels}"Id":"false"}},"Id":"{id}","Size":1}}"#);
    let ids = BTreeSet::from_iter((0..2200).map(|number| format!("c{number}")));
    engine.list(&Vec::from_iter(ids.iter().map(container)));
    let (_stats, mut events) = read(&engine);
    loop {
        if let SourceItem::Inventory(asked) = timeout(TIMEOUT, events.recv()).await.unwrap().unwrap()
            && let Some(listed) = asked.inventory.listed
        {
            return assert_eq!(listed, ids);
        }
    }
}
