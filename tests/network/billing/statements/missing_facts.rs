//! Bills for containers whose limits or end the collector has missed.

use super::unchecked::say_unchecked;
use super::{Office, PROJECT, TARIFF};
use e2l_billing::Statement;
use e2l_event::{Event, Observation};
use e2l_tests::Scenario;

#[test]
fn a_customer_does_not_pay_the_whole_host_for_unread_limits() {
    let scenario = Scenario::start();
    let mut events = vec![scenario.report("engine", 1000, &[("cpus", "64")])];
    events.extend(scenario.life("job", 900, 800, &[PROJECT]));
    events[2].facts.as_mut().unwrap().resources = None;
    let office = Office::set(&[events], scenario);
    office.agree_on(&TARIFF.replace("\"second\"", "\"cpu-second\""));
    let network = &office.0.network;
    let usage = &network.json("user", &["usage", "--since", "3h"])[0];
    assert_eq!(usage["cpu_seconds"], "0", "{usage}");
    assert_eq!(usage["cpu_seconds_most"], "6400", "{usage}");

    // Only the start is left to pay.
    assert_eq!(office.total(), "0.11");
}

/// Four containers start 1,000 s ago with half a CPU. The collector reports last 600 s ago, and is back with an old spool 500 s ago.
fn around_a_lost_spool(scenario: &Scenario) -> Vec<Event> {
    let begun = |name| scenario.life(name, 1000, 0, &[PROJECT]).into_iter().take(2);
    let mut events = vec![scenario.report("heartbeat", 2000, &[])];
    events.extend(
        ["ended", "resumed", "grown", "refused"]
            .into_iter()
            .flat_map(begun),
    );
    let with_a_cpu = |mut event: Event| {
        event
            .facts
            .as_mut()
            .unwrap()
            .resources
            .as_mut()
            .unwrap()
            .nano_cpus = Some(1_000_000_000);
        event
    };
    let gap = |ago, attributes| Event {
        observation: Observation::Gap,
        ..scenario.report("gap", ago, attributes)
    };
    let mut update = scenario.life("grown", 900, 0, &[]).remove(1);
    update.action = "update".to_owned();
    events.extend([
        with_a_cpu(update),
        Event {
            actor_id: scenario.at("refused", "die", 0, (0, None)).actor_id,
            ..gap(800, &[("kind", "rejected"), ("action", "die")])
        },
        scenario.at("resumed", "pause", 700, (1000, None)),
        scenario.report("heartbeat", 600, &[]),
    ]);
    events
        .iter_mut()
        .for_each(|event| event.received_nano = event.time_nano);
    let lost = gap(500, &[("kind", "reset"), ("from", "1")]);
    let received_nano = lost.time_nano;
    let again = |name| Event {
        observation: Observation::Inferred,
        received_nano,
        ..begun(name).nth(1).unwrap()
    };
    events.extend([lost, again("resumed"), with_a_cpu(again("grown"))]);
    events
}

#[test]
fn a_run_or_a_pause_whose_end_was_lost_does_not_go_on_for_ever() {
    let scenario = Scenario::start();
    let office = Office::set(&[around_a_lost_spool(&scenario)], scenario);
    let usage = office
        .0
        .network
        .json("user", &["usage", "--since", "3h", "--by", "container"]);
    for (name, field, range) in [
        ("ended", "run_seconds", ["400", "500"]),
        ("refused", "run_seconds", ["199", "200"]),
        ("resumed", "run_seconds", ["1000", "1000"]),
        ("resumed", "paused_seconds", ["100", "200"]),
        ("grown", "cpu_seconds", ["950", "950"]),
    ] {
        let mut lines = usage.as_array().unwrap().iter();
        let line = lines
            .find(|line| line["group"].as_str().unwrap().contains(name))
            .unwrap();
        assert_eq!([&line[field], &line[format!("{field}_most")]], range, "{line}");
    }
    office.agree_on(TARIFF);
    assert_eq!(office.total(), "26.41");
}

#[test]
#[ignore = "long"]
fn an_issuer_cannot_hide_a_late_end_by_choosing_an_old_height() {
    let scenario = Scenario::start();
    let mut life = scenario.life("web", 1000, 900, &[PROJECT]);
    let end = life.split_off(2);
    let mut office = Office::set(&[life], scenario);
    office.agree_on(TARIFF);
    let draft = office.0.network.json("provider", &["statement", "draft"]);
    let draft: Statement = serde_json::from_value(draft["statement"].clone()).unwrap();
    office.record(end);
    say_unchecked(
        &office,
        "provider",
        1,
        serde_json::json!({ "issue": draft.issued() }),
    );
    office.is_refused(
        "user",
        &["statement", "accept", "provider/shop/1"],
        "10.11 EUR instead of 1.11",
    );
}
