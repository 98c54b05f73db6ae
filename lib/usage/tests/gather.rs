//! What is read from days comes to the same, whether containers are added up day by day or put together one by one.

mod backdated;
mod ledger;
mod quiet;
mod read_limit;
mod refused;

use bytes::Bytes;
use e2l_ledger::Member;
use e2l_ledger::event::{Event, EventKind, Facts, Observation, made_up_id};
use e2l_reader::{Source, Unproven, VerifiedCache};
use e2l_usage::{Gatherer, Interval, Key, Line, Meaning, Question};
use ledger::*;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

#[derive(Default)]
struct Memory(Mutex<BTreeMap<String, Vec<u8>>>);

impl VerifiedCache for Memory {
    fn get(&self, name: &str) -> Option<Vec<u8>> {
        self.0.lock().unwrap().get(name).cloned()
    }

    fn put(&self, name: &str, content: &[u8]) {
        self.0.lock().unwrap().insert(name.to_owned(), content.to_vec());
    }
}

/// A container's life: who records it, and seconds after the beginning of its creation, its start and its end.
#[derive(Debug, Clone)]
struct Life {
    number: u8,
    collector: &'static str,
    begun: i64,
    runs: i64,
    is_removed: bool,
}

fn life() -> impl Strategy<Value = Life> {
    let collector = prop_oneof![Just("c1"), Just("c2")];
    (
        0..12_u8,
        collector,
        0..3 * 86_400_i64,
        0..100_000_i64,
        any::<bool>(),
    )
        .prop_map(|(number, collector, begun, runs, is_removed)| Life {
            number,
            collector,
            begun,
            runs,
            is_removed,
        })
}

fn events(life: &Life) -> Vec<Event> {
    let (from, to) = (
        BEGINNING + life.begun * SECOND,
        BEGINNING + (life.begun + life.runs) * SECOND,
    );
    let event = |action: &str, time_nano: i64, facts: Option<Facts>| Event {
        kind: EventKind::Container,
        action: action.to_owned(),
        actor_id: made_up_id(&format!("c{}", life.number)),
        attributes: [
            ("image", "nginx"),
            ("name", "web"),
            (
                "com.docker.swarm.service.name",
                ["a", "b"][usize::from(life.number % 2)],
            ),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into(),
        scope: "local".to_owned(),
        time: time_nano / SECOND,
        time_nano,
        received_nano: time_nano,
        sequence: 1,
        observation: Observation::Observed,
        facts,
    };
    let started = Facts {
        started_nano: Some(from),
        ..Facts::default()
    };
    let ended = Facts {
        finished_nano: Some(to),
        exit_code: Some(0),
        ..started.clone()
    };
    let mut events = vec![
        event("create", from, None),
        event("start", from, Some(started)),
        event("die", to, Some(ended)),
    ];
    events.extend(life.is_removed.then(|| event("destroy", to, None)));
    events
}

fn lines(ledger: &Ledger, shelf: Option<&dyn VerifiedCache>, question: Question<'_>) -> (Vec<Line>, u64) {
    let verifier = verifier(ledger);
    let gatherer = Gatherer::new(&verifier, "eventdb", shelf);
    let gathered = futures::executor::block_on(gatherer.gather(question)).unwrap();
    let doubled = gathered.doubled;
    (gathered.usage(&Key::Service).lines(), doubled)
}

/// What a collector says of itself.
fn statement(collector: &str, time_nano: i64) -> Event {
    let mut event = events(&Life {
        number: 0,
        collector: "c1",
        begun: 0,
        runs: 0,
        is_removed: false,
    })
    .remove(0);
    event.kind = EventKind::Collector;
    event.action = "heartbeat".to_owned();
    event.actor_id = format!("{ACTOR}/collector/{collector}");
    event.time_nano = time_nano;
    event
}

#[test]
fn a_container_whose_collector_was_silent_for_days_is_there_in_between() {
    let mut ledger = Ledger::default();
    let run = Life {
        number: 0,
        collector: "c1",
        begun: 60,
        runs: 9 * 86_400,
        is_removed: false,
    };
    let (begin, end) = (events(&run), BEGINNING + 10 * DAY);
    ledger.record("c1", &statement("c1", BEGINNING));
    begin[..2].iter().for_each(|event| ledger.record("c1", event));
    for day in 0..10 {
        // Another one speaks every day.
        ledger.record("c2", &statement("c2", BEGINNING + day * DAY));
    }
    ledger.record("c1", &statement("c1", end));
    ledger.record("c1", &begin[2]);
    let question = Question {
        period: Interval::new(BEGINNING + 5 * DAY, BEGINNING + 6 * DAY),
        ..asked(0, Some(&Key::Service))
    };
    let (lines, _) = lines(&ledger, None, question);
    let ran: Vec<(&str, u128)> = lines
        .iter()
        .map(|line| (line.group.as_str(), line.measured.run.least))
        .collect();
    assert_eq!(ran, [("a", DAY as u128)]);
}

#[test]
fn the_last_day_of_a_retired_collector_does_not_hide_what_others_have_recorded_since() {
    let mut ledger = Ledger::default();
    let mut run = events(&Life {
        number: 0,
        collector: "c1",
        begun: 60,
        runs: 5 * 86_400,
        is_removed: true,
    });
    let pause = Event {
        action: "pause".to_owned(),
        time_nano: BEGINNING + 2 * DAY,
        ..run[0].clone()
    };
    run.insert(2, pause);
    run.extend((0..7).map(|day| statement("c1", BEGINNING + day * DAY)));
    run.sort_by_key(|event| event.time_nano);
    ledger.record("retired", &statement("retired", BEGINNING));
    run.iter().for_each(|event| ledger.record("c1", event));
    let question = Question {
        period: Interval::new(BEGINNING + 5 * DAY, BEGINNING + 6 * DAY),
        ..asked(0, Some(&Key::Service))
    };
    let (lines, _) = lines(&ledger, None, question);
    assert_eq!(lines[0].measured.paused.least, 60 * SECOND as u128);
}

/// `create`, `start` and `die` of a container that runs for a minute.
fn minute(number: u8, begun: i64) -> Vec<Event> {
    events(&Life {
        number,
        collector: "c1",
        begun,
        runs: 60,
        is_removed: false,
    })
}

#[test]
fn a_start_that_is_reported_after_midnight_counts_for_the_day_before() {
    // Another actor can fill the next day's log in advance.
    for filler in [0, 20] {
        let mut ledger = Ledger {
            age: 26 * DAY,
            ..Ledger::default()
        };
        let mut restart = minute(0, 4 * 86_400 - 1).split_off(1);
        restart[0].time_nano += SECOND;
        let ahead = Event {
            actor_id: "actor-b/collector/liar".to_owned(),
            ..statement("liar", BEGINNING + 4 * DAY)
        };
        (0..filler).for_each(|_| ledger.record_as(("actor-b", "liar"), &ahead));
        minute(0, 0)
            .iter()
            .chain(&restart)
            .for_each(|event| ledger.record("c1", event));
        let (lines, _) = lines(&ledger, None, asked(0, Some(&Key::Service)));
        assert_eq!(
            (lines[0].measured.starts, lines[0].measured.run.least),
            (2, 61 * SECOND as u128)
        );
    }
}

#[test]
fn what_runs_is_the_last_whole_inventory_and_the_events_after_it() {
    let lives = [0, 1, 2, 3].map(|number| minute(number, number.into()));
    let part = |part: &str, container: usize| Event {
        action: "inventory".to_owned(),
        attributes: [
            ("part", part),
            ("parts", "2"),
            ("containers", &lives[container][0].actor_id),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into(),
        ..statement("c1", BEGINNING)
    };
    let mut ledger = Ledger::default();
    ledger.record("c2", &statement("c2", BEGINNING));
    // 0 is in no inventory, 1 ends, 2 goes on, 3 starts. The second inventory lacks a part so far.
    for event in [
        &lives[0][1],
        &part("1", 1),
        &part("2", 2),
        &lives[1][2],
        &lives[3][1],
        &part("1", 3),
    ] {
        ledger.record("c1", event);
    }
    // A clock that was ahead files this start under tomorrow, and the end under today. c3 never speaks of itself.
    ledger.record("c3", &minute(4, 86_400)[1]);
    ledger.record("c3", &minute(4, 0)[2]);
    let verifier = verifier(&ledger);
    let gatherer = Gatherer::new(&verifier, "eventdb", None);
    let now = futures::executor::block_on(gatherer.running(2, None)).unwrap();
    let ids: Vec<&String> = now.containers.iter().map(|one| &one.id).collect();
    assert_eq!(ids, [&lives[2][0].actor_id, &lives[3][0].actor_id]);
    assert_eq!(
        Vec::from_iter(now.overdue.iter().map(|one| &one.name)),
        ["c2", "c3"]
    );
}

#[test]
fn a_probe_neither_describes_a_container_nor_shows_it_alive_in_the_future() {
    let mut life = minute(0, 0);
    life[0].attributes.clear();
    let mut probe = minute(1, 0).remove(0);
    (probe.action, probe.actor_id) = ("exec_die".to_owned(), life[0].actor_id.clone());
    let future = Event {
        time_nano: BEGINNING + 31 * DAY,
        ..probe.clone()
    };
    let mut ledger = Ledger::default();
    for event in [&life[0], &probe, &life[1], &future] {
        ledger.record("c1", event);
    }
    let question = Question {
        period: Interval::new(BEGINNING, BEGINNING + 40 * DAY),
        ..asked(0, None)
    };
    let (lines, _) = lines(&ledger, None, question);
    assert_eq!(
        (lines[0].group.as_str(), lines[0].measured.run.most),
        ("a", 30 * DAY as u128)
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn days_that_are_added_up_come_to_the_same(
        lives in prop::collection::vec(life(), 0..30),
        late in prop::collection::vec(life(), 0..3),
        cut in 0..3 * 86_400_i64,
    ) {
        // One collector records a container once.
        let mut once = BTreeMap::new();
        for life in lives.into_iter().chain(late) {
            once.insert((life.number, life.collector), life);
        }
        let mut all: Vec<(&str, Event)> = once
            .values()
            .flat_map(|life| events(life).into_iter().map(|event| (life.collector, event)))
            .collect();
        all.sort_by_key(|(_, event)| event.time_nano);
        let shelf = Memory::default();
        let mut ledger = Ledger::default();
        // Half of them are read before the others come.
        let half = all.len() / 2;
        for (number, (collector, event)) in all.iter().enumerate() {
            ledger.record(collector, event);
            if number == half {
                lines(&ledger, Some(&shelf), asked(0, Some(&Key::Service)));
            }
        }
        for from in [0, cut] {
            let apart = lines(&ledger, None, asked(from, None));
            prop_assert_eq!(&lines(&ledger, None, asked(from, Some(&Key::Service))), &apart);
            for _ in 0..2 {
                prop_assert_eq!(&lines(&ledger, Some(&shelf), asked(from, Some(&Key::Service))), &apart);
            }
        }
    }
}

fn asked(from: i64, sum_by: Option<&Key>) -> Question<'_> {
    Question {
        period: Interval::new(BEGINNING + from * SECOND, BEGINNING + 4 * DAY),
        of: None,
        recorded_by: None,
        sum_by,
    }
}

/// Answers about collectors from the newer ledger, and about everything else from the older one.
struct Mixed(Ledger, Ledger);

impl Source for Mixed {
    type Error = Unproven;

    async fn log_page(&self, chaincode: &str, log: &[u8], from: u64, limit: u32) -> Result<Bytes, Unproven> {
        let ledger = if log.starts_with(b"collector/") {
            &self.1
        } else {
            &self.0
        };
        ledger.log_page(chaincode, log, from, limit).await
    }

    async fn config_changes(&self, _: u64, _: u64) -> Result<Vec<Bytes>, Unproven> {
        Ok(Vec::new())
    }
}

#[test]
fn a_newer_heartbeat_does_not_prolong_a_run_whose_end_is_withheld() {
    let mut events = vec![statement("one", BEGINNING)];
    events.extend(minute(1, 3600));
    events.push(statement("one", BEGINNING + DAY / 2));
    let end = events.iter().position(|event| event.action == "die").unwrap();
    let [old, new] = [end, events.len()].map(|count| {
        let mut ledger = Ledger::default();
        events[..count]
            .iter()
            .for_each(|event| ledger.record("one", event));
        ledger
    });
    let (truth, _) = lines(&old, None, asked(0, None));
    let mixed = verifier(&Ledger::default()).of(Mixed(old, new));
    let gatherer = Gatherer::new(&mixed, "eventdb", None);
    let gathered = futures::executor::block_on(gatherer.gather(asked(0, None))).unwrap();
    assert_eq!((truth.len(), gathered.usage(&Key::Service).lines()), (1, truth));
}

#[test]
fn a_search_finds_a_name_that_only_a_rename_mentions() {
    let mut renamed = minute(1, 0).remove(0);
    renamed.action = "rename".to_owned();
    renamed
        .attributes
        .insert("oldName".to_owned(), "/unseen".to_owned());
    let mut ledger = Ledger::default();
    ledger.record("one", &renamed);
    let verifier = verifier(&ledger);
    let gatherer = Gatherer::new(&verifier, "eventdb", None);
    let lookup = futures::executor::block_on(gatherer.lookup("unseen", None, None)).unwrap();
    assert_eq!(lookup.meaning(), Meaning::Name(vec![renamed.actor_id]));
}

#[test]
fn the_newest_entries_are_fetched_only_as_far_as_they_are_kept() {
    let (mut ledger, sender) = (Ledger::default(), Arc::new(Member::peer(ACTOR, "peer")));
    for position in 0..500 {
        // 32 of the large entries fit into the reader's memory.
        let bytes = if (260..300).contains(&position) {
            1_020_000
        } else {
            1
        };
        ledger.append(b"log".to_vec(), vec![0; bytes], &sender);
    }
    let read = futures::executor::block_on(verifier(&ledger).newest_of_log("eventdb", b"log", 450)).unwrap();
    assert!(read.entries.iter().map(|entry| entry.position).eq(268..500));
    // The first page only tells the length.
    let asked = ledger.asked.lock().unwrap();
    assert!(asked[1..].iter().all(|(_, from)| *from >= 244), "{asked:?}");
}

#[test]
fn labels_that_are_recorded_later_move_no_container_into_a_project() {
    let mut life = minute(0, 0);
    let mut later = Event {
        action: "labels".to_owned(),
        ..life[0].clone()
    };
    let added = [
        ("event2ledger.labels_from", "5"),
        ("com.docker.stack.namespace", "other"),
        ("team", "red"),
    ];
    later
        .attributes
        .extend(added.map(|(name, value)| (name.to_owned(), value.to_owned())));
    life.insert(2, later);
    let mut ledger = Ledger::default();
    life.iter().for_each(|event| ledger.record("c1", event));
    let verifier = verifier(&ledger);
    let gatherer = Gatherer::new(&verifier, "eventdb", None);
    let gathered = futures::executor::block_on(gatherer.gather(asked(0, None))).unwrap();
    let container = &gathered.containers[0];
    assert_eq!(
        (container.placement().project, container.attribute("team")),
        (None, Some("red"))
    );
}

#[test]
fn a_days_summary_keeps_kubernetess_restart_count_and_a_workload_that_came_later() {
    let with = |event: &mut Event, pairs: &[(&str, &str)]| {
        event
            .attributes
            .retain(|name, _| !name.starts_with("com.docker."));
        let of_pod = [
            ("io.kubernetes.pod.namespace", "acme"),
            ("io.kubernetes.pod.name", "web-1"),
        ];
        let pairs = pairs.iter().chain(&of_pod);
        event
            .attributes
            .extend(pairs.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    };
    let mut life = minute(0, 0);
    let mut later = Event {
        action: "labels".to_owned(),
        ..life[0].clone()
    };
    with(&mut later, &[("event2ledger.workload", "Deployment/web")]);
    with(&mut life[0], &[("event2ledger.missing", "workload")]);
    with(&mut life[1], &[("event2ledger.restart_count", "2")]);
    life.insert(2, later);
    let mut ledger = Ledger::default();
    life.iter().for_each(|event| ledger.record("c1", event));
    let (lines, _) = lines(&ledger, None, asked(0, Some(&Key::Service)));
    assert_eq!((&*lines[0].group, lines[0].measured.restarts), ("acme/web", 2));
}
