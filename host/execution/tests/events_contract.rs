//! The contract of the thesis on a real ledger: createEvent, getHistory, queryAllEvents; who may say what with them, and where
//! it is found again.

use crate::common::members::{Identity, Members};
use crate::common::peer::{Orderer, Peer, outcomes};
use crate::common::{call, count, create_event, deep, event};
use e2l_event::logs::{Index, Recording, collectors, days, heartbeat_key, of_day, recorded};
use e2l_event::{Day, Event, EventKind, Facts, Observation, Resources, made_up_id};
use e2l_ledger::limits::ARGUMENT_MAX_BYTES;
use e2l_ledger::{Call, Digest, Envelope, Limits, StateKey, ValidationCode};
use serde_json::Value;

/// Id of the Swarm service that these tests are about.
const SERVICE: &str = "s1s1s1s1s1s1s1s1s1s1s1s1s";

/// A peer after one block per list of calls; every result must be VALID unless it is asked for.
fn ledger(blocks: Vec<Vec<Call>>) -> Peer {
    let members = Members::new(Limits::default());
    let mut peer = Peer::new(&members);
    let mut orderer = Orderer::new(&members);
    for calls in blocks {
        let batch = orderer.batch(calls);
        let proposal = orderer.propose(&peer, vec![batch]);
        let block = peer.apply(&proposal);
        assert!(
            block
                .results
                .iter()
                .all(|result| result.code == ValidationCode::Valid)
        );
    }
    peer
}

/// A page of the history of a container, by its short name.
fn history(peer: &Peer, container: &str) -> Value {
    history_of(peer, &made_up_id(container))
}

fn history_of(peer: &Peer, id: &str) -> Value {
    peer.json("eventdb", "getHistory", &format!(r#"{{"id": "{id}"}}"#))
}

/// Event number `sequence`, of the container of a short name, with these attributes alone.
fn numbered(container: &str, sequence: u64, action: &str, attributes: &[(&str, &str)]) -> Event {
    let attributes = attributes.iter();
    Event {
        action: action.into(),
        attributes: attributes
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect(),
        ..event(container, sequence)
    }
}

/// Entries of one of the contract's logs, as text.
fn entries(peer: &Peer, log: &[u8]) -> Vec<String> {
    let view = peer.store.view();
    let found = view.log_read(&StateKey::log("eventdb", log), 0, 1000).unwrap();
    let texts = found
        .into_iter()
        .map(|entry| String::from_utf8(entry.value).unwrap());
    texts.collect()
}

/// Each sender's first batch, all in one block; the codes and outputs of their calls.
fn apply_of(
    peer: &mut Peer,
    members: &Members,
    batches: Vec<(&Identity, Vec<Event>)>,
) -> Vec<(ValidationCode, String)> {
    let orderer = Orderer::new(members);
    let batches = batches.into_iter().map(|(signer, events)| {
        let calls = events.iter().map(create_event).collect();
        Envelope::Batch(orderer.batch_by(signer, 1, Digest::ZERO, calls))
    });
    let proposal = orderer.propose(peer, batches.collect());
    outcomes(&peer.apply(&proposal))
}

fn sequences(page: &Value) -> Vec<u64> {
    let events = page["events"].as_array().unwrap();
    events
        .iter()
        .map(|event| event["sequence"].as_u64().unwrap())
        .collect()
}

#[test]
fn an_event_comes_back_as_it_was_with_its_provenance() {
    deep(|| {
        let mut sent = event("c1", 1);
        sent.action = "die".into();
        sent.facts = Some(Facts {
            image_digest: Some("sha256:00".into()),
            started_nano: Some(5),
            finished_nano: Some(6),
            exit_code: Some(137),
            oom_killed: Some(true),
            resources: Some(Resources {
                memory: Some(1024),
                ..Resources::default()
            }),
        });
        let peer = ledger(vec![
            vec![create_event(&event("c2", 9))],
            vec![create_event(&sent)],
        ]);
        let page = history(&peer, "c1");
        let block = peer.store.view().block(2).unwrap().unwrap();
        let row = &page["events"][0];
        let expected = serde_json::json!({
            "tx_id": block.results[0].id.to_string(),
            "height": 2, "index": 0, "position": 0,
            "type": "container", "action": "die", "actor_id": made_up_id("c1"),
            "attributes": {"image": "alpine"}, "scope": "local",
            "time": sent.time, "time_nano": sent.time_nano, "received_nano": sent.received_nano,
            "block_time_nano": block.header.time_nano,
            "sequence": 1, "observed": "observed",
            "facts": {
                "image_digest": "sha256:00", "started_nano": 5, "finished_nano": 6, "exit_code": 137,
                "oom_killed": true, "resources": {
                    "nano_cpus": null, "cpu_quota": null, "cpu_period": null, "cpu_shares": null, "cpuset_cpus": null,
                    "memory": 1024, "memory_reservation": null, "requested_nano_cpus": null, "requested_memory": null
                }
            },
            "sender": "collector-1", "actor": "provider", "role": "collector",
        });
        assert_eq!(row, &expected);
        assert_eq!((&page["total"], &page["from"]), (&1.into(), &0.into()));
    });
}

#[test]
fn history_is_by_id_and_all_events_are_in_ledger_order() {
    deep(|| {
        let mut number = 0;
        let mut next = |container: &str| {
            number += 1;
            create_event(&event(container, number))
        };
        let peer = ledger(vec![
            vec![next("a"), next("b"), next("a")],
            vec![next("b"), next("a")],
            vec![next("c")],
        ]);
        let history = |container: &str| {
            let page = history(&peer, container);
            assert_eq!(page["total"], sequences(&page).len());
            sequences(&page)
        };
        assert_eq!(history("a"), [1, 3, 5]);
        assert_eq!(history("b"), [2, 4]);
        assert_eq!(history("c"), [6]);
        assert_eq!(history("unknown"), [0; 0]);
        assert_eq!(
            sequences(&peer.json("eventdb", "queryAllEvents", "")),
            [1, 2, 3, 4, 5, 6]
        );
        let places: Vec<(Value, Value)> = peer.json("eventdb", "queryAllEvents", "{}")["events"]
            .as_array()
            .unwrap()
            .iter()
            .map(|event| (event["height"].clone(), event["index"].clone()))
            .collect();
        let expected = [(1, 0), (1, 1), (1, 2), (2, 0), (2, 1), (3, 0)];
        assert_eq!(
            places,
            expected.map(|(height, index)| (height.into(), index.into()))
        );
    });
}

#[test]
fn pages_follow_each_other_without_gap_or_repetition() {
    deep(|| {
        let events = |from: u64, to: u64| {
            (from..=to)
                .map(|number| create_event(&event("c1", number)))
                .collect()
        };
        let peer = ledger(vec![events(1, 120), events(121, 121), events(122, 250)]);
        for function in ["queryAllEvents", "getHistory"] {
            let id = if function == "getHistory" {
                format!(r#""id": "{}", "#, made_up_id("c1"))
            } else {
                String::new()
            };
            for limit in [1000, 100, 51, 50, 49, 7] {
                let mut seen = Vec::new();
                loop {
                    let argument = format!("{{{id}\"from\": {}, \"limit\": {limit}}}", seen.len());
                    let page = peer.json("eventdb", function, &argument);
                    assert_eq!((&page["total"], &page["from"]), (&250.into(), &seen.len().into()));
                    let found = sequences(&page);
                    assert!(found.len() <= limit);
                    if found.is_empty() {
                        break;
                    }
                    assert!(found.len() == limit || seen.len() + found.len() == 250);
                    seen.extend(found);
                }
                assert_eq!(seen, (1..=250).collect::<Vec<u64>>(), "{function} by {limit}");
            }
        }
        assert_eq!(
            sequences(&peer.json("eventdb", "queryAllEvents", "{}")).len(),
            100
        );
        assert_eq!(
            sequences(&peer.json("eventdb", "queryAllEvents", r#"{"from": 249}"#)),
            [250]
        );
        for beyond in ["250", "18446744073709551615"] {
            let argument = format!(r#"{{"from": {beyond}}}"#);
            assert_eq!(
                sequences(&peer.json("eventdb", "queryAllEvents", &argument)),
                [0; 0]
            );
        }
    });
}

#[test]
fn each_actor_has_its_own_day_and_a_page_merges_them_in_the_order_of_the_ledger() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let events =
            |numbers: std::ops::Range<u64>| Vec::from_iter(numbers.map(|number| event("c1", number)));
        let batches = vec![
            (&members.collector, events(1..4)),
            (&members.foreign, events(4..70)),
            (&members.second, events(70..90)),
            (&members.longest_named, events(90..91)),
        ];
        apply_of(&mut peer, &members, batches);
        let page = |argument: &str| sequences(&peer.json("eventdb", "queryAllEvents", argument));
        for from in 0..=90 {
            let expected = Vec::from_iter(from + 1..91.min(from + 8));
            assert_eq!(page(&format!(r#"{{"from": {from}, "limit": 7}}"#)), expected);
        }
        assert_eq!(
            page(r#"{"actor": "provider"}"#),
            Vec::from_iter((1..4).chain(70..90))
        );
        let log = StateKey::log("eventdb", &of_day("provider", Day::of(event("c1", 0).time_nano)));
        assert_eq!(peer.store.view().log_head(&log).unwrap().length, 23);
    });
}

#[test]
fn a_page_of_large_events_ends_early_and_goes_on() {
    deep(|| {
        let large = |number| {
            let mut event = event("c1", number);
            event.attributes.insert("label".into(), "x".repeat(200_000));
            vec![create_event(&event)]
        };
        let peer = ledger((1..=12).map(large).collect());
        let mut seen = Vec::new();
        let mut pages = 0;
        while seen.len() < 12 {
            let argument = format!(r#"{{"from": {}, "limit": 1000}}"#, seen.len());
            let page = peer.json("eventdb", "queryAllEvents", &argument);
            assert_eq!(page["total"], 12);
            assert!(!sequences(&page).is_empty());
            seen.extend(sequences(&page));
            pages += 1;
        }
        assert_eq!((seen, pages), ((1..=12).collect::<Vec<u64>>(), 6));
    });
}

#[test]
fn events_that_are_long_as_json_can_be_read() {
    deep(|| {
        // A control character is one byte in an event and six in JSON; a collector decides what it sends.
        let long = |number| {
            let mut event = event("c1", number);
            event.attributes.insert("label".into(), "\u{1}".repeat(250_000));
            create_event(&event)
        };
        let peer = ledger(
            (0..20)
                .map(|block| (1..4).map(|place| long(block * 3 + place)).collect())
                .collect(),
        );
        let mut seen = Vec::new();
        while seen.len() < 60 {
            let argument = format!(
                r#"{{"id": "{}", "from": {}, "limit": 1000}}"#,
                made_up_id("c1"),
                seen.len()
            );
            let page = peer.json("eventdb", "getHistory", &argument);
            assert!(!sequences(&page).is_empty());
            seen.extend(sequences(&page));
        }
        assert_eq!(seen, (1..=60).collect::<Vec<u64>>());
    });
}

#[test]
fn what_another_manager_tells_of_a_service_is_a_witnesss_report() {
    deep(|| {
        let service = |action: &str, time_nano: i64, sequence: u64| {
            let mut event = event("s1", sequence);
            event.kind = EventKind::Service;
            event.actor_id = SERVICE.into();
            event.action = action.into();
            event.time_nano = time_nano;
            create_event(&event)
        };
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let mut apply = |calls| {
            let batch = orderer.batch(calls);
            let proposal = orderer.propose(&peer, vec![batch]);
            peer.apply(&proposal)
        };
        let block = apply(vec![
            service("create", 10, 1),
            service("update", 10, 2),
            service("update", 11, 3),
            service("update", 11, 4),
        ]);
        let first = block.results[2].id;
        let codes =
            |found: &[(ValidationCode, String)]| found.iter().map(|(code, _)| *code).collect::<Vec<_>>();
        use ValidationCode::{Valid, Witness};
        let found = outcomes(&block);
        assert_eq!(codes(&found), [Valid, Valid, Valid, Witness]);
        assert_eq!(found[3].1, format!("transaction {first} has reported it first"));
        // A removal has no time of the Swarm's; what managers say of the tasks is said by each.
        let mut tasks = event("s1", 8);
        (tasks.kind, tasks.action) = (EventKind::Collector, "tasks".into());
        tasks.actor_id = SERVICE.into();
        let tasks = create_event(&tasks);
        let block = apply(vec![
            service("remove", 20, 5),
            service("create", 10, 6),
            service("remove", 21, 7),
            tasks.clone(),
            tasks,
        ]);
        assert_eq!(codes(&outcomes(&block)), [Valid, Witness, Witness, Valid, Valid]);
        assert_eq!(sequences(&history_of(&peer, SERVICE)), [1, 2, 3, 5, 8, 8]);
    });
}

#[test]
fn nobody_speaks_for_anothers_collector() {
    deep(|| {
        let says = |of: &str, action: &str, kind: EventKind, sequence: u64| {
            let mut event = event("", sequence);
            event.actor_id = of.into();
            event.kind = kind;
            event.action = action.into();
            event
        };
        let own = "provider/collector/collector-1";
        let (gap, beat) = (
            says(own, "gap", EventKind::Collector, 1),
            says(own, "heartbeat", EventKind::Collector, 2),
        );
        let others = says("user/collector/collector-1", "heartbeat", EventKind::Collector, 3);
        let disguised = says("user/collector/collector-1", "start", EventKind::Container, 4);
        // A gap of a container is its collector's to say, and of no collector's history.
        let of_container = says(&made_up_id("c1"), "heartbeat", EventKind::Collector, 5);
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let all = [&gap, &beat, &others, &disguised, &of_container];
        let batch = orderer.batch(all.map(create_event).into());
        let proposal = orderer.propose(&peer, vec![batch]);
        let block = peer.apply(&proposal);
        use ValidationCode::{ContractRejected, Valid};
        let found = outcomes(&block);
        let codes = found.iter().map(|(code, _)| *code).collect::<Vec<_>>();
        assert_eq!(codes, [Valid, Valid, ContractRejected, ContractRejected, Valid]);
        assert!(found[2].1.contains("only that collector"), "{}", found[2].1);
        assert!(
            found[3].1.contains("something else than `Type`"),
            "{}",
            found[3].1
        );
        let view = peer.store.view();
        let kept = |actor: &str| {
            let key = heartbeat_key(actor, "collector-1");
            view.get(&StateKey::value("eventdb", &key)).unwrap()
        };
        let expected = [block.header.time_nano.to_be_bytes().as_slice(), &beat.encode()].concat();
        assert_eq!(kept("provider"), Some(expected));
        assert_eq!(kept("user"), None);
        assert_eq!(sequences(&history_of(&peer, own)), [1, 2]);
        assert_eq!(entries(&peer, &collectors("provider")), [own]);
        assert_eq!(entries(&peer, &collectors("user")), [""; 0]);
    });
}

#[test]
fn malformed_parameters_are_refused_with_what_is_wrong() {
    deep(|| {
        let good = event("c1", 1);
        let encoded = good.encode();
        let with = |change: fn(&mut Event)| {
            let mut event = good.clone();
            change(&mut event);
            event.encode()
        };
        let cases = [
            (Vec::new(), "it is empty"),
            (b"{}".to_vec(), "version 123 is unknown"),
            (encoded[..encoded.len() - 1].to_vec(), "is not an encoded event"),
            ([encoded.as_slice(), &[0]].concat(), "is not an encoded event"),
            (with(|event| event.actor_id.clear()), "`Actor.ID` is missing"),
            (
                with(|event| event.actor_id = "a".repeat(257)),
                "`Actor.ID` is malformed: 257 bytes",
            ),
            (with(|event| event.actor_id = "a\nb".into()), "control characters"),
            (with(|event| event.actor_id = "web".into()), "no whole id"),
            (
                with(|event| event.actor_id.push('\u{200b}')),
                "`Actor.ID` is malformed: it is no whole id",
            ),
            (with(|event| event.action.clear()), "`Action` is missing"),
            (
                with(|event| event.action = "a".repeat(1025)),
                "`Action` is malformed: 1025 bytes",
            ),
            (
                with(|event| event.sequence = 0),
                "`sequence` is malformed: it counts from 1",
            ),
            (with(|event| event.time_nano = 0), "`timeNano` is missing"),
            (with(|event| event.received_nano = -1), "`received` is missing"),
        ];
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let calls = cases
            .iter()
            .map(|(argument, _)| call("eventdb", "createEvent", argument));
        let calls = calls.chain([call("eventdb", "deleteEvent", &encoded)]).collect();
        let batch = orderer.batch(calls);
        let proposal = orderer.propose(&peer, vec![batch]);
        let found = outcomes(&peer.apply(&proposal));
        let words = cases
            .iter()
            .map(|(_, word)| *word)
            .chain(["there is no function `deleteEvent`"]);
        for ((code, output), word) in found.iter().zip(words) {
            assert_eq!(*code, ValidationCode::ContractRejected, "{word}");
            assert!(output.contains(word), "{output}");
        }
        assert_eq!(found.len(), cases.len() + 1);
        assert_eq!(peer.json("eventdb", "queryAllEvents", "")["total"], 0);
    });
}

#[test]
fn malformed_queries_are_refused_with_what_is_wrong() {
    deep(|| {
        let peer = ledger(vec![vec![create_event(&event("c1", 1))]]);
        for (function, argument, word) in [
            ("getHistory", "", "must be JSON like"),
            ("getHistory", "{}", "missing field `id`"),
            ("getHistory", r#"{"id": 5}"#, "invalid type"),
            ("getHistory", r#"{"id": "c1", "form": 1}"#, "unknown field `form`"),
            ("getHistory", r#"{"id": "c1"}"#, "`c1` is no whole id"),
            ("getHistory", r#"{"id": "c1", "from": -1}"#, "must be JSON like"),
            (
                "getHistory",
                r#"{"id": "default/web", "limit": 0}"#,
                "`limit` is 0; it must be from 1 to 1000",
            ),
            ("queryAllEvents", r#"{"limit": 1001}"#, "`limit` is 1001"),
            ("queryAllEvents", "[", "must be JSON like"),
            ("queryAllEvents", r#"{"day": "2026-02-30"}"#, "must be a day like"),
            (
                "getHistory",
                r#"{"id": "default/web", "collector": "provider/a/b"}"#,
                "must be like ACTOR/NAME",
            ),
            ("queryAllEvents", r#"{"id": "c1"}"#, "unknown field `id`"),
            (
                "createEvent",
                "{}",
                "there is no function `createEvent` of this kind",
            ),
        ] {
            let error = peer.query("eventdb", function, argument).unwrap_err();
            assert!(error.starts_with("the contract refuses: "), "{error}");
            assert!(error.contains(word), "{function} {argument}: {error}");
        }
    });
}

#[test]
fn an_admin_records_no_events() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let orderer = Orderer::new(&members);
        // As its collector would tell it a second later: whoever bills from the history believed it once.
        let mut forged = event("c1", 2);
        forged.action = "die".into();
        forged.time_nano += 1_000_000_000;
        let honest = orderer.batch_by(
            &members.collector,
            1,
            Digest::ZERO,
            vec![create_event(&event("c1", 1))],
        );
        let request = orderer.request_by(&members.others[1], 1, 10, create_event(&forged));
        let proposal = orderer.propose(&peer, vec![Envelope::Batch(honest), request]);
        let found = outcomes(&peer.apply(&proposal));
        assert_eq!(found[0].0, ValidationCode::Valid);
        assert_eq!(found[1].0, ValidationCode::ContractRejected);
        assert!(
            found[1].1.contains("createEvent is for collectors"),
            "{}",
            found[1].1
        );
        assert_eq!(sequences(&history(&peer, "c1")), [1]);
    });
}

#[test]
fn each_collector_has_a_history_of_its_own_of_the_same_id() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let of = |id: &str, sequence: u64| {
            let mut event = event("", sequence);
            event.actor_id = id.into();
            event
        };
        // Two hosts each have a container of this name; another actor says something of it, too.
        let found = apply_of(
            &mut peer,
            &members,
            vec![
                (
                    &members.collector,
                    vec![of("default/web", 1), of("default/web", 2)],
                ),
                (
                    &members.second,
                    vec![of("default/web", 3), of("default/collector", 4)],
                ),
                (&members.foreign, vec![of("default/web", 5)]),
            ],
        );
        assert!(
            found.iter().all(|(code, _)| *code == ValidationCode::Valid),
            "{found:?}"
        );
        let argument = r#"{"id": "default/web"}"#;
        let refused = peer.query("eventdb", "getHistory", argument).unwrap_err();
        assert!(
            refused.contains("3 have recorded `default/web`")
                && refused.contains("provider/collector-1, provider/host-2, user/collector-1"),
            "{refused}"
        );
        for (collector, expected) in [
            ("provider/collector-1", &[1, 2][..]),
            ("provider/host-2", &[3]),
            ("user/collector-1", &[5]),
            ("user/host-2", &[]),
        ] {
            let argument = format!(r#"{{"id": "default/web", "collector": "{collector}"}}"#);
            let page = peer.json("eventdb", "getHistory", &argument);
            assert_eq!(sequences(&page), expected, "{collector}");
        }
        // Once it was taken for a collector, and lost.
        assert_eq!(sequences(&history_of(&peer, "default/collector")), [4]);
        assert_eq!(entries(&peer, &recorded("default/web")), ["default/web"; 3]);
        assert_eq!(entries(&peer, &recorded("default/other")), [""; 0]);
    });
}

#[test]
fn events_are_found_by_their_day_and_days_by_each_other() {
    deep(|| {
        const DAY: i64 = 86_400_000_000_000;
        let on = |sequence: u64, days: i64| {
            let mut event = event("c1", sequence);
            event.time_nano += days * DAY;
            create_event(&event)
        };
        // The blocks are of day 0. The last event's clock is years ahead.
        let peer = ledger(vec![
            vec![on(1, -5), on(2, -3)],
            vec![on(3, -5), on(4, 0), on(5, -3), on(6, 900)],
        ]);
        let day = |argument: &str| {
            let page = peer.json("eventdb", "queryAllEvents", argument);
            let text = |name: &str| page[name].as_str().unwrap_or("-").to_owned();
            (text("before"), text("day"), text("after"), sequences(&page))
        };
        let found = |before: &str, day: &str, after: &str, events: &[u64]| {
            (
                before.to_owned(),
                day.to_owned(),
                after.to_owned(),
                events.to_vec(),
            )
        };
        let (first, second, today, ahead) = ("2027-01-10", "2027-01-12", "2027-01-15", "2027-01-16");
        assert_eq!(
            day(""),
            found(second, today, ahead, &[4]),
            "one clock does not decide what everyone is shown"
        );
        assert_eq!(
            day(r#"{"day": "2027-01-12"}"#),
            found(first, second, today, &[2, 5])
        );
        assert_eq!(
            day(r#"{"day": "2027-01-10"}"#),
            found("-", first, second, &[1, 3])
        );
        assert_eq!(day(r#"{"day": "2027-01-16"}"#), found(today, ahead, "-", &[6]));
        let none = day(r#"{"day": "2027-01-13", "from": 7}"#);
        assert_eq!(none, found(second, "2027-01-13", today, &[]));
        assert_eq!(entries(&peer, &days("provider")), [first, second, today, ahead]);
        let empty = ledger(vec![vec![count()]]).json("eventdb", "queryAllEvents", "");
        assert_eq!((&empty["day"], &empty["total"]), (&Value::Null, &0.into()));
    });
}

#[test]
fn whoever_belongs_to_something_is_in_its_list() {
    deep(|| {
        let with = |container: &str, action: &str, attributes: &[(&str, &str)]| {
            numbered(container, 1, action, attributes)
        };
        let web = [
            ("name", "web"),
            ("image", "nginx:1.27"),
            ("com.docker.compose.project", "built-in"),
            ("com.docker.stack.namespace", "shop"),
            ("com.docker.swarm.service.name", "shop_web"),
            ("team", "a=b/c"),
            ("unknown", "x"),
        ];
        let mut gap = with("late", "gap", &[]);
        (gap.kind, gap.observation) = (EventKind::Collector, Observation::Gap);
        let mut inferred = with("late", "start", &[("name", "late")]);
        inferred.observation = Observation::Inferred;
        let mut again = with("", "create", &[("name", "again"), ("image", "one")]);
        again.actor_id = "default/again".into();
        let mut anew = again.clone();
        anew.attributes.insert("image".into(), "two".into());
        let mut service = with("", "update", &[("name", "shop_web")]);
        (service.kind, service.actor_id) = (EventKind::Service, SERVICE.into());
        // Its first event has no name.
        let mut nameless = service.clone();
        nameless.attributes.clear();
        nameless.time_nano -= 1;
        let mut later = service.clone();
        later.time_nano += 1;
        let events = [
            with("web", "create", &web),
            // Says nothing new.
            with("web", "start", &web),
            with("web", "die", &web),
            with("web", "rename", &[("name", "old"), ("image", "nginx:1.27")]),
            gap,
            inferred,
            again,
            anew,
            nameless,
            service,
            later,
        ];
        let peer = ledger(vec![events.iter().map(create_event).collect()]);
        let (id, late) = (made_up_id("web"), made_up_id("late"));
        let of = |index: Index<'_>| entries(&peer, &index.log("provider"));
        assert_eq!(of(Index::Name("web")), [id.as_str()]);
        assert_eq!(of(Index::Name("old")), [id.as_str()]);
        assert_eq!(of(Index::Image("nginx:1.27")), [id.as_str()]);
        assert_eq!(of(Index::Project("shop")), [id.as_str()]);
        assert_eq!(of(Index::Project("built-in")), [""; 0]);
        assert_eq!(of(Index::Service("web")), [id.as_str()]);
        assert_eq!(of(Index::Service("shop_web")), [id.as_str()]);
        let team = |value| Index::Label { key: "team", value };
        assert_eq!(of(team("a=b/c")), [id.as_str()]);
        assert_eq!(of(team("a")), [""; 0]);
        assert_eq!(
            of(Index::Label {
                key: "unknown",
                value: "x"
            }),
            [""; 0],
            "nobody has agreed on it"
        );
        assert_eq!(of(Index::Name("late")), [late.as_str()], "a gap has no name");
        assert_eq!(of(Index::Image("one")), ["default/again"]);
        assert_eq!(
            of(Index::Image("two")),
            ["default/again"],
            "another one of the same id"
        );
        assert_eq!(of(Index::Name("shop_web")), [SERVICE]);
        assert_eq!(
            of(Index::Host("collector-1")),
            [id.as_str(), &late, "default/again"]
        );
        let history = Recording::Container {
            actor: "provider",
            collector: "collector-1",
            id: &id,
        };
        let head = peer
            .store
            .view()
            .log_head(&StateKey::log("eventdb", &history.log()));
        assert_eq!(head.unwrap().length, 4);
    });
}

#[test]
fn an_event_before_the_creation_keeps_no_container_out_of_a_list() {
    deep(|| {
        let events = [
            numbered("web", 1, "rename", &[("name", "other"), ("image", "nginx")]),
            numbered("web", 2, "create", &[("name", "web"), ("image", "nginx")]),
        ];
        let peer = ledger(vec![events.iter().map(create_event).collect()]);
        assert_eq!(
            entries(&peer, &Index::Name("web").log("provider")),
            [made_up_id("web")]
        );
    });
}

#[test]
fn a_container_whose_history_begins_with_little_is_filed_with_a_later_event() {
    deep(|| {
        let mut gap = numbered("late", 1, "gap", &[("reason", "event refused by the ledger")]);
        (gap.kind, gap.observation) = (EventKind::Collector, Observation::Gap);
        let mut gaps = [11, 12].map(|sequence| Event {
            sequence,
            actor_id: made_up_id("twice"),
            ..gap.clone()
        });
        // Two entries of one collector that are alike would be one.
        gaps[1].time_nano += 1;
        let [first, second] = gaps;
        let web = [("name", "web"), ("image", "nginx")];
        let events = [
            gap,
            numbered("late", 2, "die", &web),
            numbered("late", 3, "destroy", &web),
            // The collectors' component failed on this event, so the engine's attributes are missing.
            numbered(
                "bare",
                4,
                "create",
                &[("event2ledger.component", "failed: it traps")],
            ),
            numbered("bare", 6, "start", &web),
            numbered("bare", 7, "destroy", &web),
            // Of containerd, where its engine did not answer in time: only the last says all.
            numbered("part", 8, "create", &[("name", "part")]),
            numbered("part", 9, "start", &web),
            numbered("part", 10, "die", &web),
            first,
            second,
            numbered("twice", 13, "die", &web),
            numbered("twice", 14, "destroy", &web),
        ];
        let peer = ledger(vec![events.iter().map(create_event).collect()]);
        let [late, bare, part, twice] = ["late", "bare", "part", "twice"].map(made_up_id);
        for index in [Index::Name("web"), Index::Image("nginx")] {
            assert_eq!(
                entries(&peer, &index.log("provider")),
                [late.as_str(), &bare, &part, &twice]
            );
            assert_eq!(
                entries(&peer, &index.log("user")),
                [""; 0],
                "nobody fills another's list"
            );
        }
        assert_eq!(entries(&peer, &Index::Name("part").log("provider")), [part]);
        assert_eq!(entries(&peer, &Index::Short(&late).log("provider")), [late]);
    });
}

#[test]
fn the_largest_first_event_of_a_container_takes_half_the_fuel_at_most() {
    deep(|| {
        let limits = Limits::default();
        let members = Members::new(limits.clone());
        let mut peer = Peer::new(&members);
        let orderer = Orderer::new(&members);
        // As many attributes as an event can have, which costs most.
        let mut many = event("many", 1);
        let room = ARGUMENT_MAX_BYTES as usize - many.encode().len();
        let labels = (0..room / 12).map(|number| (format!("{number:04x}"), String::new()));
        many.attributes.extend(labels);
        let mut long = event("long", 2);
        let room = ARGUMENT_MAX_BYTES as usize - long.encode().len();
        long.attributes.insert("name".into(), "ä".repeat(room / 2 - 10));
        let calls = [&many, &long].map(create_event).into();
        let batch = orderer.batch_by(&members.collector, 1, Digest::ZERO, calls);
        let proposal = orderer.propose(&peer, vec![Envelope::Batch(batch)]);
        for result in &peer.apply(&proposal).results {
            assert_eq!(result.code, ValidationCode::Valid);
            assert!(
                result.fuel < limits.fuel_per_call / 2,
                "{} units of fuel",
                result.fuel
            );
        }
    });
}

#[test]
fn an_id_in_a_list_is_read_without_its_large_event() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let orderer = Orderer::new(&members);
        let (small, mut large) = (event("small", 1), event("large", 2));
        large.attributes.insert("note".into(), "x".repeat(200_000));
        let calls = [&small, &large].map(create_event).into();
        let batch = orderer.batch_by(&members.collector, 1, Digest::ZERO, calls);
        peer.apply(&orderer.propose(&peer, vec![Envelope::Batch(batch)]));
        for (event, is_copied) in [(small, false), (large, true)] {
            let (id, list) = (event.actor_id.as_str(), recorded(&event.actor_id));
            assert_eq!(entries(&peer, &list), [id]);
            let log = StateKey::log("eventdb", &list);
            let stored = peer.store.view().log_references(&log, 0, 1).unwrap();
            assert_eq!(stored[0].ends_with(id.as_bytes()), is_copied);
        }
    });
}
