//! The last bill of a tariff whose collectors have all stopped.

use super::unchecked::{accept_unchecked, issue_unchecked};
use super::{DAY, Office, PROJECT, TARIFF};
use e2l_reader::rfc3339;
use e2l_tests::Scenario;

#[test]
#[ignore = "long"]
fn a_day_after_its_end_a_statement_waits_for_no_collector() {
    let mut scenario = Scenario::start();
    let now = scenario.now;
    scenario.now -= 2 * DAY;
    // The container runs after the last heartbeat.
    let life = scenario.life("shop-1", -100, -400, &[PROJECT]);
    let mut office = Office::set(&[life], scenario);
    office.agree_on(TARIFF);

    office.0.now = now - DAY / 4;
    let recently = rfc3339(office.0.now);
    office.is_refused(
        "provider",
        &["statement", "issue", "--until", &recently],
        "has not reported",
    );
    issue_unchecked(&office, 1, office.height());
    office.is_refused(
        "user",
        &["statement", "accept", "provider/shop/1"],
        "was issued before",
    );
    office.does("provider", &["statement", "cancel", "provider/shop/1"]);

    // An old height hides that the collector has reported more.
    let old_height = office.height();
    office.0.now = now - 2 * DAY + 1_000_000_000;
    office.record(Vec::new());
    office.0.now = now - DAY;
    issue_unchecked(&office, 2, old_height);
    office.is_refused("user", &["statement", "accept", "provider/shop/2"], "leaves out");
    office.does("provider", &["statement", "cancel", "provider/shop/2"]);

    let (file, genesis) = (
        office.0.network.root().join("last.json"),
        office.0.network.root().join("genesis.json"),
    );
    let [file, genesis] = [&file, &genesis].map(|path| path.to_str().unwrap());
    let issued = office.does(
        "provider",
        &[
            "statement",
            "issue",
            "--until",
            &rfc3339(now - DAY),
            "--out",
            file,
        ],
    );
    assert!(issued.contains("3.11"), "{issued}");
    office.does("user", &["verify", file, "--genesis", genesis]);
    office.does("user", &["statement", "show", "provider/shop/3"]);
    office.does("provider", &["statement", "cancel", "provider/shop/3"]);

    // An accepted statement can be computed, whatever was reported while it was issued.
    let old_height = office.height();
    office.0.now = now - 3 * DAY / 2;
    office.record(Vec::new());
    office.0.now = now - 3 * DAY / 4;
    issue_unchecked(&office, 4, old_height);
    accept_unchecked(&office, 4);
    office.is_refused("user", &["statement", "show", "provider/shop/4"], "is WRONG");
}

#[test]
#[ignore = "long"]
fn an_accepted_statement_is_not_refused_for_the_time_of_its_block() {
    let scenario = Scenario::start();
    let mut office = Office::set(&[scenario.life("shop-1", 400, 100, &[PROJECT])], scenario);
    office.agree_on(TARIFF);
    office.0.now += 1;
    issue_unchecked(&office, 1, office.height());
    let show = ["statement", "show", "provider/shop/1"];
    office.is_refused("user", &show, "was issued before");
    accept_unchecked(&office, 1);
    // Only its made-up total is still wrong.
    office.is_refused("user", &show, "is WRONG");
}
