//! Health checks, heartbeats and inventories are skipped, and nothing between them is lost.

use super::{Office, PROJECT, TARIFF};
use e2l_event::Event;
use e2l_tests::Scenario;
use e2l_tests::made_up_id;
use serde_json::{Value, json};

const PROBES: i64 = 6000;

/// `web` has a health check each second, and one pause among them. `lost` is removed with no `die`: an inventory is its last sign of life.
fn history(scenario: &Scenario) -> Vec<Event> {
    let plain = |name: &str, action: &str, ago: i64| Event {
        facts: None,
        ..scenario.at(name, action, ago, (0, None))
    };
    let mut events = vec![scenario.report("heartbeat", 9000, &[])];
    events.extend(scenario.life("web", 8000, 1000, &[PROJECT]));
    events.extend((1..=PROBES).map(|second| plain("web", "exec_die", 1000 + second)));
    events.extend([plain("web", "pause", 4000), plain("web", "unpause", 3900)]);
    events.extend(scenario.life("lost", 8000, 0, &[PROJECT]).into_iter().take(2));
    events.push(scenario.report("inventory", 7500, &[("containers", &made_up_id("lost"))]));
    events.push(plain("lost", "destroy", 7000));
    events.extend((1..=200).map(|number| scenario.report("heartbeat", 8500 - 10 * number, &[])));
    events.sort_by_key(|event| event.time_nano);
    events
}

#[test]
fn a_statement_leaves_out_routine_events_and_nothing_else() {
    let scenario = Scenario::start();
    let mut office = Office::set(&[history(&scenario)], scenario);
    // Without a filter every event of the days is read.
    let usage = ["usage", "--since", "3h", "--by", "container"];
    let by_days = office.0.network.json("user", &usage);
    let by_lists = office
        .0
        .network
        .json("user", &[&usage[..], &["--of", "project=shop"]].concat());
    for (line, field, value) in [
        (0, "paused_seconds", "100"),
        (0, "run_seconds", "7000"),
        (1, "run_seconds", "500"),
        (1, "run_seconds_most", "1000"),
    ] {
        assert_eq!(
            [&by_days[line][field], &by_lists[line][field]],
            [value; 2],
            "{field}"
        );
    }

    let (tariff, out) = (office.file("tariff.toml", TARIFF), office.file("bill.json", ""));
    office.does("provider", &["tariff", "propose", tariff.to_str().unwrap()]);
    office.does("user", &["tariff", "accept", "provider/shop"]);
    office.does("provider", &["statement", "issue"]);
    // The statement stays the same while the histories grow.
    let later = office.0.at("web", "exec_die", 0, (0, None));
    office.record(vec![later; 600]);
    let (out, genesis) = (
        out.to_str().unwrap(),
        office.0.network.root().join("genesis.json"),
    );
    office.does("user", &["statement", "show", "provider/shop/1", "--out", out]);
    office.does("user", &["verify", out, "--genesis", genesis.to_str().unwrap()]);
    let file = std::fs::read(out).unwrap();
    // The transactions' ids alone would take this much, in hexadecimal.
    assert!(file.len() < 64 * PROBES as usize, "{} bytes", file.len());
    let file: Value = serde_json::from_slice(&file).unwrap();
    assert_eq!(
        file["statement"]["events"],
        json!({ "counted": 8, "routine": PROBES, "not_billed": 0 })
    );
}
