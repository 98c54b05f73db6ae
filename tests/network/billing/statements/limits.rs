//! Containers without limits, and containers that together exceed their host.

use super::unchecked::say_unchecked;
use super::{Office, PROJECT, ago, column, hourly, on_the_second, words};
use e2l_billing::{Draft, Fetcher, Pricing, Until};
use e2l_event::{Event, Resources};
use e2l_reader::Verifier;
use e2l_tests::{Members, Scenario};
use serde_json::{Value, json};
use std::sync::Arc;

/// A container of a service that runs all December 2026.
fn december(scenario: &Scenario, name: &str, service: &str, limits: Option<Resources>) -> Vec<Event> {
    let [from, to] = ["2026-12-01", "2027-01-01"].map(|day| ago(scenario, day));
    let mut life = scenario.life(
        name,
        from,
        to,
        &[PROJECT, ("com.docker.compose.service", service)],
    );
    life[1].facts.as_mut().unwrap().resources = limits;
    life
}

/// Ten containers without limits, three of them of the service `db`, on a host of 16 CPUs and 64 GiB.
fn ten_on_one_host() -> Office {
    let scenario = on_the_second();
    let size = [("host", "host-1"), ("cpus", "16"), ("memory", "68719476736")];
    let mut lives = vec![vec![scenario.report(
        "engine",
        ago(&scenario, "2026-11-01"),
        &size,
    )]];
    for number in 0..10 {
        let service = if number < 3 { "db" } else { "web" };
        lives.push(december(
            &scenario,
            &format!("{service}-{number}"),
            service,
            Some(Resources::default()),
        ));
    }
    Office::set(&lives, scenario)
}

fn cpu_and_memory() -> Value {
    json!([{ "name": "CPU", "per": "cpu-hour", "price": "0.031" }, { "name": "Memory", "per": "gib-hour", "price": "0.0042" }])
}

#[test]
fn containers_together_count_as_their_host_at_most() {
    let mut office = ten_on_one_host();
    let asked = office.agree_to(&hourly("shop", json!({ "lines": cpu_and_memory() })));
    assert!(
        asked.contains("what does a container without a limit count as"),
        "{asked}"
    );
    let said = office.says("statement draft provider/shop --month 2026-12");
    for part in [
        "Total, EUR 569.01",
        "Lines 1, 2: a container without a limit counts as its whole host: db-0, db-1",
        "107136 CPU-hours are not billed",
    ] {
        assert!(said.contains(part), "no `{part}` in {said}");
    }

    let cpu = |name: &str, more: Value| {
        super::with(&json!({ "name": name, "per": "cpu-hour", "price": "1" }), more)
    };
    let by_service = ["db", "web"].map(|name| {
        cpu(
            name,
            json!({ "of": format!("service={name}"), "default_limit": "host" }),
        )
    });
    office.agree_to(&hourly("services", json!({ "lines": by_service })));
    let draft = office.statement("draft provider/services --month 2026-12");
    assert_eq!(column(&draft["lines"], "quantity"), ["3571.2", "8332.8"]);

    let defaults = [0.5, 2.0].map(|limit| cpu("CPU", json!({ "default_limit": limit })));
    let asked = office.agree_to(&hourly("defaults", json!({ "lines": defaults })));
    assert!(!asked.contains("what does"), "{asked}");
    let draft = office.statement("draft provider/defaults --month 2026-12");
    assert_eq!(column(&draft["lines"], "quantity"), ["3720", "11904"]);
    assert_eq!(draft["lines"][0]["without_limit"]["count"], 10);

    // Each container shares the host by the terms of its own line.
    for (name, db, web, expected) in [
        ("below", "4", "0.5", ["8928", "2604"]),
        ("above", "6", "2", ["6696", "5208"]),
    ] {
        let lines = [("db", db), ("web", web)].map(|(name, limit)| {
            cpu(
                name,
                json!({ "of": format!("service={name}"), "default_limit": limit }),
            )
        });
        office.agree_to(&hourly(name, json!({ "lines": lines })));
        let draft = office.statement(&format!("draft provider/{name} --month 2026-12"));
        assert_eq!(column(&draft["lines"], "quantity"), expected);
    }

    // Another host adds its own size, and its limited container keeps its limit.
    let members = Members::of(&office.0.network).unwrap();
    office.0.provider = members.collector(2, "provider").unwrap();
    let one_cpu = Resources {
        nano_cpus: Some(1_000_000_000),
        memory: Some(1 << 30),
        ..Resources::default()
    };
    let size = [("host", "host-1"), ("cpus", "2"), ("memory", "4294967296")];
    let engine = office.0.report("engine", ago(&office.0, "2026-11-01"), &size);
    let lives = [
        vec![engine],
        december(&office.0, "cache", "cache", Some(one_cpu)),
        december(&office.0, "job", "job", None),
    ];
    office.record(lives.concat());
    let issued = office.statement("issue provider/shop --month 2026-12");
    assert_eq!(column(&issued["lines"], "quantity"), ["12648", "48360"]);
    assert_eq!(
        column(&issued["services"], "amount"),
        ["398.31", "170.71", "26.18"]
    );
    assert_eq!(issued["lines"][0]["unknown_limit"]["names"], json!(["job"]));
    let runs = office
        .0
        .network
        .json("user", &["statement", "show", "provider/shop/1", "--line", "1"]);
    assert_eq!(
        column(&runs, "quantity"),
        [["1190.4"; 10].as_slice(), &["744", "0"]].concat()
    );
}

#[test]
fn a_line_that_is_free_for_want_of_limits_says_so() {
    let scenario = on_the_second();
    let office = Office::set(&[december(&scenario, "web", "web", None)], scenario);
    office.agree_to(&hourly("shop", json!({ "lines": cpu_and_memory() })));
    let said = office.says("statement draft --month 2026-12");
    let note = "Lines 1, 2: nothing is billed for the time in which the limits are unknown: web.";
    assert!(said.contains("Total, EUR 0.00") && said.contains(note), "{said}");
    let unbilled = office
        .0
        .network
        .json("provider", &["tariff", "coverage", "--month", "2026-12"]);
    assert_eq!(column(&unbilled, "reason"), ["unknown-limits"]);
}

#[test]
fn a_statement_that_the_old_rules_make_too_high_is_undecided() {
    let mut office = ten_on_one_host();
    office.agree_to(&hourly("shop", json!({ "lines": cpu_and_memory() })));
    let members = Members::of(&office.0.network).unwrap();
    let old = office.0.runtime.block_on(async {
        let verifier = Verifier::new(members.reader("user").unwrap(), Arc::new(members.anchor()));
        let fetcher = Fetcher::new(&verifier, "provider/shop".parse().unwrap(), None);
        let record = fetcher.record().await.unwrap();
        let draft = Draft {
            rules: 1,
            ..Draft::new(&record, Until::Reported, Vec::new())
        };
        Pricing::of(&fetcher.draft(&record, &draft).await.unwrap()).statement()
    });
    say_unchecked(&office, "provider", 1, json!({ "issue": old.issued() }));
    let accept = ["statement", "accept", "provider/shop/1"];
    let why =
        "today's rules give 569.01 EUR, not 5690.11; containers count as more than their host (lines 1, 2)";
    office.is_refused("user", &accept, why);
    office.does("user", &[&accept[..], &["--allow", "old-rules"]].concat());
    let shown = words(&office.does("user", &["statement", "show", "provider/shop/1"]));
    assert!(
        shown.contains("valid, with remarks") && shown.contains(why),
        "{shown}"
    );

    // The host was billed in full already.
    let mut late = december(&office.0, "late", "web", Some(Resources::default()));
    late.push(office.0.report("heartbeat", -1, &[]));
    office.record(late);
    assert_eq!(office.statement("draft")["total"], "0.00");
}
