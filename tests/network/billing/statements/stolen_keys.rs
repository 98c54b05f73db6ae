//! What a thief has signed stays on the ledger, but need not stay on the bills.

use super::unchecked::say_unchecked;
use super::{Office, PROJECT, TARIFF};
use e2l_billing::Statement;
use e2l_event::Event;
use e2l_tests::Scenario;
use e2l_tests::{Members, TestCollector, now_nano, said};
use serde_json::{Value, json};

/// The next statement, after another heartbeat.
fn next(office: &mut Office, command: &str) -> Value {
    office.0.now = now_nano();
    office.record(Vec::new());
    let until = e2l_reader::rfc3339(office.0.now);
    office
        .0
        .network
        .json("provider", &["statement", command, "--until", &until])["statement"]
        .take()
}

/// Another collector of the provider invents a run within the billed time. Returns the height of that.
fn invent(scenario: &Scenario) -> u64 {
    let members = Members::of(&scenario.network).unwrap();
    let mut thief = TestCollector::issued(&scenario.network, &members, "provider", "stolen").unwrap();
    let heartbeat = |ago| Event {
        actor_id: thief.member().to_string(),
        ..scenario.report("heartbeat", ago, &[])
    };
    let events = [
        vec![heartbeat(7200)],
        scenario.life("invented", 3600, 1800, &[PROJECT]),
        vec![heartbeat(0)],
    ]
    .concat();
    let done = scenario.runtime.block_on(thief.submit(events)).unwrap();
    scenario.network.wait_until_final(done.height);
    done.height
}

#[test]
#[ignore = "long"]
fn both_sides_can_exclude_what_a_thief_has_invented() {
    let scenario = Scenario::start();
    let mut office = Office::set(
        &[
            vec![scenario.report("heartbeat", 7200, &[])],
            scenario.life("web", 3600, 1800, &[PROJECT]),
        ],
        scenario,
    );
    office.agree_on(TARIFF);
    office.does("provider", &["statement", "issue"]);
    office.does("user", &["statement", "accept", "provider/shop/1"]);
    office.0.now = now_nano();
    office.record(Vec::new());
    let height = invent(&office.0).to_string();

    let exclude = ["tariff", "exclude", "provider/shop", "provider/stolen", &height];
    office.is_refused("developer", &exclude, "only provider and user");
    office.does("provider", &exclude);
    let costs = office
        .0
        .network
        .json("user", &[&exclude[..], &["--dry-run"]].concat());
    assert_eq!([&costs[0]["with"], &costs[0]["without"]], ["18.105", "0"]);
    // One side's wish changes nothing, so this statement bills the run.
    let billed = office
        .0
        .network
        .json("provider", &["statement", "issue", "--allow=unexcluded"])["statement"]
        .take();
    let refunded = format!("-{}", billed["total"].as_str().unwrap());

    office.does("user", &exclude);
    assert_eq!(next(&mut office, "issue")["total"], refunded);
    assert_eq!(next(&mut office, "draft")["total"], "0.00");
    // The statements from before and after the exclusion are both true, and the first is corrected.
    let [out, genesis] = ["statement.json", "genesis.json"].map(|name| office.0.network.root().join(name));
    let [out, genesis] = [&out, &genesis].map(|path| path.to_str().unwrap());
    for (name, is_excluded, code, words) in [
        ("provider/shop/2", false, 3, "corrected by statement 3"),
        ("provider/shop/3", true, 0, "valid"),
    ] {
        let shown = office.does("user", &["statement", "show", name, "--out", out]);
        assert_eq!(shown.contains("have excluded"), is_excluded, "{shown}");
        let mut verify = office
            .0
            .network
            .e2l_command("user", &["verify", out, "--genesis", genesis]);
        super::validity::expect(&mut verify, code, words);
    }
}

#[test]
fn an_exclusion_keeps_the_collectors_other_events_and_binds_the_issuer() {
    let scenario = Scenario::start();
    let mut life = scenario.life("web", 3600, 1800, &[PROJECT]);
    let end = life.split_off(2);
    let probes = |ago| {
        vec![
            Event {
                facts: None,
                ..scenario.at("web", "exec_die", ago, (0, None))
            };
            100
        ]
    };
    let ten_years = -315_360_000;
    let stolen = [
        probes(2900),
        scenario.life("invented", 1000, ten_years, &[PROJECT]),
    ]
    .concat();
    let (before, after) = ([life, probes(3000)], [probes(2800), end].concat());
    let mut office = Office::set(&before, scenario);
    office.agree_on(TARIFF);
    let first = office.height() + 1;
    office.record(stolen);
    let heights = format!("{first}-{}", office.height());
    office.record(after);
    let old: Statement = serde_json::from_value(next(&mut office, "draft")).unwrap();
    for actor in ["user", "provider"] {
        office.does(
            actor,
            &["tariff", "exclude", "provider/shop", "provider", &heights],
        );
    }

    // An old height does not bring the invented run back.
    say_unchecked(&office, "provider", 1, json!({ "issue": old.issued() }));
    office.is_refused(
        "user",
        &["statement", "accept", "provider/shop/1"],
        "instead of 18.11 EUR",
    );
    office.does("provider", &["statement", "cancel", "provider/shop/1"]);
    assert_eq!(
        next(&mut office, "draft")["events"],
        json!({ "counted": 3, "routine": 200, "not_billed": 0 })
    );
    office.does(
        "user",
        &["tariff", "include", "provider/shop", "provider", &heights],
    );
    assert_eq!(next(&mut office, "draft")["events"]["counted"], 6);
}

/// An office with one true run, and then one invented run. Returns the height of the second.
fn office_with_invented_run() -> (Office, String) {
    let scenario = Scenario::start();
    let padding = "x".repeat(40_000);
    let invented = scenario.life("invented", 3600, 100, &[PROJECT, ("padding", &padding)]);
    let mut office = Office::set(&[scenario.life("web", 3600, 1800, &[PROJECT])], scenario);
    office.agree_on(TARIFF);
    let first = office.height() + 1;
    office.record(invented);
    let heights = format!("{first}-{}", office.height());
    office.record(Vec::new());
    (office, heights)
}

#[test]
#[ignore = "long"]
fn neither_side_can_suspend_an_exclusion_unseen() {
    let (mut office, heights) = office_with_invented_run();
    let say = |actor, verb| office.does(actor, &["tariff", verb, "provider/shop", "provider", &heights]);
    say("user", "exclude");
    say("provider", "exclude");
    say("provider", "include");
    office.does("provider", &["statement", "issue"]);
    say("provider", "exclude");
    let accept = ["statement", "accept", "provider/shop/1"];
    office.is_refused("user", &accept, "NOT EXCLUDED");
    let shown = office.does("user", &["tariff", "show", "provider/shop"]);
    assert!(shown.contains("took back the exclusion"), "{shown}");

    office.does("provider", &["statement", "cancel", "provider/shop/1"]);
    say("user", "include");
    office.is_refused("provider", &["statement", "issue"], "NOT EXCLUDED");
    office.does("provider", &["statement", "issue", "--allow=unexcluded"]);
    say("user", "exclude");
    office.does(
        "user",
        &[
            "statement",
            "accept",
            "provider/shop/2",
            "--allow=unexcluded",
            "--allow=too-high",
        ],
    );

    // The agreed exclusion covers this narrower one.
    office.does(
        "user",
        &["tariff", "exclude", "provider/shop", "provider/host-1", &heights],
    );
    next(&mut office, "draft");
    let draft = office.does("user", &["statement", "draft"]);
    assert!(!draft.contains("NOT EXCLUDED"), "{draft}");
}

#[test]
#[ignore = "long"]
fn events_that_are_too_large_to_read_can_be_excluded() {
    let (office, heights) = office_with_invented_run();
    let exclude = [
        "tariff",
        "exclude",
        "provider/shop",
        "provider",
        &heights,
        "--read-limit",
        "32KiB",
    ];
    for actor in ["provider", "user"] {
        let refused = office.0.network.e2l(actor, &exclude);
        assert_eq!(refused.status.code(), Some(3), "{}", said(&refused));
        assert!(said(&refused).contains("--no-preview"), "{}", said(&refused));
        office.does(actor, &[&exclude[..], &["--no-preview"]].concat());
    }
    let draft = office.0.network.json("user", &["statement", "draft"]);
    assert_eq!(draft["statement"]["total"], "18.11");
}

#[test]
#[ignore = "long"]
fn a_customer_makes_room_for_new_prices_by_declining_those_of_a_thief() {
    let office = Office::set(&[], Scenario::start());
    let propose = |name: u32, version: u32| {
        let text = TARIFF
            .replace("\"shop\"", &format!("\"t{name}\""))
            .replace("version = 1", &format!("version = {version}"));
        let file = office.file("tariff.toml", &text);
        office
            .0
            .network
            .e2l("provider", &["tariff", "propose", file.to_str().unwrap()])
            .status
            .success()
    };
    assert!((1..=8).all(|version| propose(1, version)) && (2..=16).all(|name| propose(name, 1)));
    // The issuer alone makes no room, or it could flood the customer's list.
    office.does("provider", &["tariff", "retract", "provider/t1"]);
    office.is_refused("provider", &["tariff", "decline", "provider/t1"], "only user");
    assert!(!propose(1, 9) && !propose(17, 1));

    office.does("user", &["tariff", "decline", "provider/t1"]);
    assert!(propose(1, 9) && !propose(17, 1));
    office.does("user", &["tariff", "decline", "provider/t2"]);
    office.is_refused("user", &["tariff", "agree", "provider/t2"], "declined");
    assert!(propose(17, 1) && !propose(2, 2));
}
