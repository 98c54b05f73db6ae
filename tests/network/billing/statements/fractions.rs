//! Amounts, compared with an independent computation in Python.

use super::{DAY, Office, PROJECT};
use e2l_event::{Event, Facts, Resources};
use e2l_tests::Scenario;
use e2l_tests::{event, run_python};
use serde_json::{Value, json};

/// All runs of a container, from a moment on, each told with its times to the nanosecond.
fn many_runs(random: &mut fastrand::Rng, number: u32, mut now: i64, end: i64) -> Vec<Event> {
    let name = format!("job-{number}");
    let service = ("com.docker.compose.service", ["a", "b"][random.usize(0..2)]);
    let limits = Resources {
        nano_cpus: Some(random.i64(1..=8) * 250_000_000),
        memory: Some(random.i64(1..=4000) << 20),
        ..Resources::default()
    };
    let told = |action: &str, time_nano: i64, facts: Option<Facts>| {
        let mut event = event(&name, action);
        let labels = [PROJECT, service].map(|(key, value)| (key.to_owned(), value.to_owned()));
        event.attributes.extend(labels);
        (event.time, event.time_nano, event.facts) = (time_nano / 1_000_000_000, time_nano, facts);
        event
    };
    let mut events = vec![told("create", now, None)];
    while events.len() < 20 {
        let length = match random.u8(0..3) {
            0 => random.i64(1..90_000_000_000),
            _ => random.i64(1..40 * DAY),
        };
        let (from, to) = (now + 1, now + 1 + length);
        if to >= end {
            break;
        }
        let facts = Facts {
            started_nano: Some(from),
            resources: Some(limits.clone()),
            ..Facts::default()
        };
        events.push(told("start", from, Some(facts.clone())));
        if length > 10 && random.bool() {
            let pause = from + random.i64(1..length / 2);
            events.push(told("pause", pause, None));
            events.push(told("unpause", random.i64(pause + 1..to), None));
        }
        let facts = Facts {
            finished_nano: Some(to),
            exit_code: Some(0),
            ..facts
        };
        events.push(told("die", to, Some(facts)));
        now = to + random.i64(1..5 * DAY);
    }
    events
}

/// A version of a tariff, as JSON.
fn any_tariff(
    random: &mut fastrand::Rng,
    (name, zone, currency): (&str, &str, &str),
    version: u32,
    from: &str,
) -> Value {
    // Each with about what a month has of it.
    let units = [
        ("second", 3e6),
        ("hour", 1e3),
        ("cpu-second", 3e6),
        ("cpu-hour", 1e3),
        ("gb-second", 3e6),
        ("gb-hour", 1e3),
        ("gib-second", 3e6),
        ("gib-hour", 1e3),
        ("start", 4.0),
        ("container", 2.0),
    ];
    let price = |random: &mut fastrand::Rng| format!("0.{:05}", random.u32(1..99_999));
    let mut lines = vec![json!({ "name": "fee", "per": "month", "price": format!("{}.99", random.u8(..)) })];
    for number in 0..8 {
        let (per, usual) = random.choice(units).unwrap();
        let mut line = json!({
            "name": number.to_string(), "of": random.choice(["service=a", "service=b"]), "per": per, "price": price(random),
            "paused": random.choice(["0", "0.5", "1", "1.25"]), "minimum_seconds": random.u32(0..100),
        });
        if random.bool() {
            line["free"] = (usual / 4.0).to_string().into();
        }
        line["tiers"] = (1..random.u8(1..4))
            .map(|tier| json!({ "above": (usual * f64::from(tier)).to_string(), "price": price(random) }))
            .collect();
        lines.push(line);
    }
    let taxes = (0..random.u8(0..3))
        .map(|number| json!({ "name": number.to_string(), "percent": format!("{}.975", random.u8(..25)) }));
    json!({
        "taxes": Vec::from_iter(taxes), "name": name, "version": version, "customer": "user", "currency": currency, "from": from,
        "time_zone": zone, "recorded_by": "provider", "containers": ["project=shop"], "late_days": random.choice([200, 500]),
        "rounding": random.choice(["half-up", "half-even", "down"]), "lines": lines,
    })
}

#[test]
fn amounts_are_those_of_exact_fractions_over_a_simulated_year() {
    let mut random = fastrand::Rng::with_seed(25);
    let mut scenario = Scenario::start();
    let now = scenario.now;
    scenario.now = now - 400 * DAY;
    let mut office = Office::set(&[], scenario);
    office.0.now = now;
    for number in 0..30 {
        let begin = now - 1 - random.i64(1..380 * DAY);
        let events = many_runs(&mut random, number, begin, now);
        office.record(events);
    }
    let day = |ago: i64| e2l_event::Day::of(now - ago * DAY).to_string();
    let directory = office.0.network.root().join("fractions");
    std::fs::create_dir(&directory).unwrap();
    let write = |name: &str, value: &Value| std::fs::write(directory.join(name), value.to_string()).unwrap();
    write(
        "events.json",
        &office.0.network.json("user", &["events", "-n", "5000"]),
    );
    for kind @ (name, ..) in [
        ("one", "UTC", "EUR"),
        ("two", "Australia/Sydney", "JPY"),
        ("three", "America/New_York", "KWD"),
    ] {
        let mut versions = Vec::new();
        for (version, from) in [(1, day(390)), (2, day(random.i64(50..300)))] {
            let json = any_tariff(&mut random, kind, version, &from);
            let file = office.file("tariff.toml", &toml::to_string(&json).unwrap());
            office.does("provider", &["tariff", "propose", file.to_str().unwrap()]);
            let version = version.to_string();
            let tariff = format!("provider/{name}");
            office.does("user", &["tariff", "agree", &tariff, "--version", &version]);
            versions.push(json);
        }
        let tariff = format!("provider/{name}");
        // The statement that is compared then begins within a month.
        office.does(
            "provider",
            &[
                "statement",
                "issue",
                &tariff,
                "--until",
                &day(random.i64(310..380)),
            ],
        );
        write("tariffs.json", &versions.into());
        write(
            "statement.json",
            &office.0.network.json("user", &["statement", "draft", &tariff]),
        );
        let (code, found) = run_python("statement.py", &[&directory]);
        assert_eq!(code, Some(0), "{name}: {found}");
        assert!(found.contains("\"lines\": 18"), "{found}");
    }
}
