//! Runs that are unconfirmed at the end of a statement's period.

use super::{DAY, Office, PROJECT, ago, column, hourly, on_the_second, words};
use e2l_event::{Day, made_up_id};
use e2l_tests::{HostClock, Members, Network, said};
use serde_json::json;

#[test]
fn issuing_waits_for_a_silent_collector_or_gives_its_runs_up_once() {
    let mut scenario = on_the_second();
    let (now, began, silent) = (
        scenario.now,
        ago(&scenario, "2026-10-20"),
        ago(&scenario, "2026-11-20"),
    );
    let open = scenario.life("web", began, 0, &[PROJECT])[..2].to_vec();
    scenario.now -= silent * 1_000_000_000;
    let listed = format!("{}@{}", made_up_id("web"), open[1].time_nano);
    let inventory = scenario.report("inventory", 0, &[("containers", &listed)]);
    let mut office = Office::set(&[open, vec![inventory]], scenario);
    for name in ["waits", "gives-up"] {
        office.agree_to(&hourly(name, json!({})));
    }
    let stake = "264.00 EUR before tax are at stake, because provider/collector-1 has not confirmed since 2026-11-20 00:00:00 UTC \
                 that these containers still run: web";
    assert!(
        office
            .says("statement draft provider/waits --month 2026-11")
            .contains(stake)
    );
    for part in [stake, "--allow outage"] {
        office.is_refused(
            "provider",
            &["statement", "issue", "provider/waits", "--month", "2026-11"],
            part,
        );
    }
    assert_eq!(
        office.statement("issue provider/gives-up --month 2026-11 --allow outage")["total"],
        "456.00"
    );
    let said = office.says("statement issue provider/gives-up --month 2026-12");
    assert!(
        said.contains("warning: 744.00 EUR before tax are at stake"),
        "{said}"
    );
    let said = office.says("tariff coverage --month 2026-11");
    assert!(
        said.contains("not billed: the time after 2026-11-20 00:00:00 UTC of 1 open run"),
        "{said}"
    );

    office.0.now = now;
    office.record(Vec::new());
    assert_eq!(
        office.statement("issue provider/waits --month 2026-12")["total"],
        "1464.00"
    );
}

/// The collector sends heartbeats, but has been unable to read its container engine for so long that the lists no
/// longer have the container for the period.
#[test]
fn a_quiet_container_is_found_and_billed_in_full_after_the_wait() {
    let scenario = on_the_second();
    let (start, id) = (scenario.now, made_up_id("web"));
    let inventory = scenario.report("inventory", 0, &[("containers", &format!("{id}@{start}"))]);
    let open = scenario.life("web", 0, 0, &[PROJECT])[..2].to_vec();
    let mut office = Office::set(&[open, vec![inventory]], scenario);
    let day = |days: i64| Day::of(start + days * DAY).to_string();
    office.agree_to(&hourly("shop", json!({ "from": day(20), "late_days": 7 })));
    office.agree_to(&hourly(
        "highest",
        json!({ "from": day(20), "late_days": 7, "bills": "highest" }),
    ));

    let clock = days_later(&mut office, 40);
    let unconfirmed = format!("{start}:{id}");
    let heartbeats = [22, 21, 20, 19, 0].map(|days| {
        office
            .0
            .report("heartbeat", days * 86_400, &[("unconfirmed", &unconfirmed)])
    });
    office.0.record(&heartbeats);
    let run = |office: &Office, command: String| {
        let arguments = Vec::from_iter(command.split(' '));
        let mut command = office.0.network.e2l_command("provider", &arguments);
        command.envs(clock.environment()).output().unwrap()
    };
    let issue = |tariff: &str| format!("statement issue provider/{tariff} --until {}", day(30));
    for tariff in ["shop", "highest"] {
        let refused = run(&office, issue(tariff));
        let text = words(&said(&refused));
        assert!(
            !refused.status.success() && text.contains("240.00 EUR before tax are at stake"),
            "{text}"
        );
    }
    let rows = |command: &str| {
        let output = run(
            &office,
            format!("{command} --since {} --until {} -o json", day(20), day(30)),
        );
        serde_json::from_slice(&output.stdout).unwrap()
    };
    for command in ["usage", "usage --of project=shop"] {
        assert_eq!(
            column(&rows(command), "run_seconds_most"),
            ["864000"],
            "{command}"
        );
    }
    assert_eq!(column(&rows("tariff coverage"), "reason"), ["unconfirmed"]);

    let mut labels = office.0.life("web", 0, 0, &[PROJECT]).remove(0);
    labels.action = "labels".to_owned();
    office.record(vec![labels]);
    let issued = run(&office, issue("shop"));
    let text = words(&said(&issued));
    assert!(
        issued.status.success() && text.contains("Total, EUR 240.00"),
        "{text}"
    );
}

#[test]
fn the_second_month_of_an_outage_is_named_too() {
    let scenario = on_the_second();
    let (start, id) = (scenario.now, made_up_id("web"));
    let inventory = scenario.report("inventory", 0, &[("containers", &format!("{id}@{start}"))]);
    let open = scenario.life("web", 0, 0, &[PROJECT])[..2].to_vec();
    let mut office = Office::set(&[open, vec![inventory]], scenario);
    let day = |days: i64| Day::of(start + days * DAY).to_string();
    office.agree_to(&hourly("shop", json!({ "from": day(0), "late_days": 7 })));
    let clock = days_later(&mut office, 60);
    office.0.provider = Members::of(&office.0.network)
        .unwrap()
        .collector(2, "provider")
        .unwrap();
    let heartbeats = [50, 40, 35, 34, 33, 32, 0].map(|days| office.0.report("heartbeat", days * 86_400, &[]));
    office.0.record(&heartbeats);
    let issue = |more: &[&str]| {
        let mut command = office
            .0
            .network
            .e2l_command("provider", &[&["statement", "issue"], more].concat());
        words(&said(&command.envs(clock.environment()).output().unwrap()))
    };
    issue(&["--until", &day(30), "--allow", "outage"]);
    let said = issue(&["--until", &day(40)]);
    assert!(
        said.contains("warning: 240.00 EUR before tax are at stake"),
        "{said}"
    );
}

/// Starts the peers again with a clock that is so many days ahead, and returns that clock.
fn days_later(office: &mut Office, days: i64) -> HostClock {
    let clock = HostClock::new();
    clock.set(days * 86_400);
    for actor in Network::actors() {
        office.0.network.stop_peer(actor);
    }
    for actor in Network::actors() {
        office.0.network.start_peer_with_clock(actor, &clock);
    }
    office.0.network.wait_for_leader();
    office.0.now += days * DAY;
    clock
}
