//! A container tries to get onto another customer's bill, or to inflate it.

use super::{Office, PROJECT, TARIFF};
use e2l_event::{Resources, made_up_id};
use e2l_tests::Scenario;

#[test]
fn no_container_is_billed_for_more_than_its_host_has() {
    let scenario = Scenario::start();
    let mut events = scenario.life("huge", 400, 100, &[PROJECT]);
    events[1].facts.as_mut().unwrap().resources = Some(Resources {
        cpu_quota: Some(10 * 100_000),
        memory: Some(10_000_000_000),
        ..Resources::default()
    });
    // For 100 s each, the host is smaller, larger and of unknown size.
    events.extend([
        scenario.report("engine", 500, &[("cpus", "2"), ("memory", "3000000000")]),
        scenario.report("engine", 300, &[("cpus", "64"), ("memory", "64000000000")]),
        scenario.report("engine", 200, &[]),
    ]);
    let office = Office::set(&[events], scenario);
    let tariff = TARIFF
        .replace("\"second\"", "\"cpu-second\"")
        .replace("\"start\"", "\"gb-second\"");
    office.agree_on(&tariff.replace("0.105", "1"));
    assert_eq!(office.total(), "2322.00");

    office.does("provider", &["statement", "issue"]);
    let runs = office.does("user", &["statement", "show", "provider/shop/1", "--line", "1"]);
    assert!(
        runs.contains("^2200") && runs.contains("exceeds the host's size"),
        "{runs}"
    );
}

#[test]
fn a_selected_id_bills_no_container_of_that_name() {
    let scenario = Scenario::start();
    let (full, short, name) = (made_up_id("one"), &made_up_id("two")[..12], "202701020000");
    let lives = [
        scenario.life("one", 3600, 3500, &[]),
        // It has never run.
        scenario.life("two", 3600, 3500, &[])[..1].to_vec(),
        scenario.life("like-one", 3000, 2000, &[("name", &full)]),
        scenario.life("like-two", 3000, 1000, &[("name", short)]),
        // This name only looks like an id.
        scenario.life("honest", 3600, 3400, &[("name", name)]),
    ];
    let office = Office::set(&lives, scenario);
    let selectors = [&full, short, name].map(|value| format!("container={value}"));
    office.agree_on(&TARIFF.replace("project=shop", &selectors.join("\", \"")));
    assert_eq!(office.total(), "3.21");

    let too_short = TARIFF
        .replace("project=shop", "container=74776f00")
        .replace("shop", "other");
    let file = office.file("other.toml", &too_short);
    let said = office.does("provider", &["tariff", "propose", file.to_str().unwrap()]);
    assert!(said.contains("selects only a name"), "{said}");
}
