//! Random runs and tariffs.

use super::{DAY, Office, PROJECT, with};
use e2l_event::{Day, Event, Facts, Resources};
use e2l_tests::{Scenario, event};
use serde_json::{Value, json};

/// A year of 30 containers, on a host that is often too small for them and grows once.
pub fn simulated_year(random: &mut fastrand::Rng) -> Office {
    let mut scenario = Scenario::start();
    let now = scenario.now;
    scenario.now = now - 400 * DAY;
    let host = |ago: i64, cpus| {
        scenario.report(
            "engine",
            ago * 86_400,
            &[("cpus", cpus), ("memory", "17179869184")],
        )
    };
    let mut office = Office::set(&[vec![host(1, "6"), host(-250, "14")]], scenario);
    office.0.now = now;
    let lives = (0..30).flat_map(|number| {
        let begin = now - 1 - random.i64(1..380 * DAY);
        many_runs(random, number, begin, now)
    });
    office.record(lives.collect());
    office
}

/// All runs of a container, from a moment on, each told with its times to the nanosecond.
fn many_runs(random: &mut fastrand::Rng, number: u32, mut now: i64, end: i64) -> Vec<Event> {
    let name = format!("job-{number}");
    let service = ("com.docker.compose.service", ["a", "b"][random.usize(0..2)]);
    let project = (PROJECT.0, ["shop", "shop", "blog"][random.usize(0..3)]);
    let limits = Resources {
        nano_cpus: Some(random.i64(0..=8) * 250_000_000).filter(|cpus| *cpus > 0),
        memory: (random.u8(0..8) > 0).then(|| random.i64(1..=4000) << 20),
        ..Resources::default()
    };
    let told = |action: &str, time_nano: i64, facts: Option<Facts>| {
        let mut event = event(&name, action);
        let labels = [project, service].map(|(key, value)| (key.to_owned(), value.to_owned()));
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
    // From some event on, some containers are called `acme`.
    let renamed = random.usize(1..2 * events.len() + 1);
    if let Some(next) = events.get(renamed) {
        events.insert(
            renamed,
            told(
                "rename",
                events[renamed - 1].time_nano.midpoint(next.time_nano),
                None,
            ),
        );
        for event in &mut events[renamed..] {
            event.attributes.insert("name".to_owned(), "acme".to_owned());
        }
    }
    events
}

/// Three versions of a tariff, from 390 days before `now` on. Each keeps about half of the fields and lines before it.
pub fn any_versions(random: &mut fastrand::Rng, kind: (&str, &str, &str), now: i64) -> Vec<Value> {
    let second = random.i64(50..300);
    let mut versions = Vec::<Value>::new();
    for (version, ago) in (1..).zip([390, second, second - random.i64(1..20)]) {
        let mut tariff = any_tariff(random, kind, version, &Day::of(now - ago * DAY).to_string());
        let kept = ["/taxes", "/rounding", "/containers"].map(str::to_owned);
        for place in kept
            .into_iter()
            .chain((0..9).map(|line| format!("/lines/{line}")))
        {
            if let Some(before) = versions.last().filter(|_| random.bool()) {
                *tariff.pointer_mut(&place).unwrap() = before.pointer(&place).unwrap().clone();
            }
        }
        versions.push(tariff);
    }
    versions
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
            "name": number.to_string(), "of": random.choice(["service=a", "service=b", "project=shop", "container=acme"]), "per": per, "price": price(random),
            "paused": random.choice(["0", "0.5", "1", "1.25"]), "minimum_seconds": random.u32(0..100),
        });
        if per.contains('-') && random.bool() {
            line = with(
                &line,
                json!({ "default_limit": random.choice(["host", "0", "0.5", "3"]) }),
            );
        }
        if random.bool() {
            line["free"] = (usual / 4.0).to_string().into();
        }
        line["tiers"] = (1..random.u8(1..4))
            .map(|tier| json!({ "above": (usual * f64::from(tier)).to_string(), "price": price(random) }))
            .collect();
        lines.push(line);
    }
    let mut containers = vec!["project=shop", "project=blog", "container=acme"];
    random.shuffle(&mut containers);
    containers.truncate(random.usize(1..=3));
    let taxes = (0..random.u8(0..3))
        .map(|number| json!({ "name": number.to_string(), "percent": format!("{}.975", random.u8(..3)) }));
    json!({
        "taxes": Vec::from_iter(taxes), "name": name, "version": version, "customer": "user", "currency": currency, "from": from,
        "time_zone": zone, "recorded_by": "provider", "containers": containers, "late_days": random.choice([200, 500]),
        "rounding": random.choice(["half-up", "half-even", "down"]), "lines": lines,
    })
}
