//! A collector sends heartbeats, but cannot confirm that its containers still run.

use super::{Office, PROJECT, TARIFF};
use e2l_event::made_up_id;
use e2l_tests::Scenario;

#[test]
fn an_unconfirmed_run_is_billed_only_when_it_is_confirmed_again() {
    let scenario = Scenario::start();
    let open = |name| scenario.life(name, 1000, 0, &[PROJECT])[..2].to_vec();
    let mut office = Office::set(&[open("hung"), open("web")], scenario);
    office.agree_on(TARIFF);
    let [early, late] = [900, 100].map(|ago| office.0.now - ago * 1_000_000_000);
    let range_after = |office: &mut Office, action: &str, list: &str| {
        // Readers skip the inside of so many routine events.
        let reports = vec![office.0.report(action, 0, &[("unconfirmed", list)]); 70];
        office.0.record(&reports);
        let draft = office.0.network.json("user", &["statement", "draft"]);
        ["lowest", "highest"].map(|end| draft["statement"]["lines"][0][end].clone())
    };
    let hung = format!("{early}:{}", made_up_id("hung"));
    assert_eq!(range_after(&mut office, "heartbeat", &hung), ["11.00", "20.00"]);
    let runs = office.does("user", &["usage", "--runs", "--since", "1h"]);
    assert!(
        runs.contains("hung: its collector cannot confirm") && !runs.contains("web: its"),
        "{runs}"
    );
    let all = format!("{hung} {late}:* malformed:*");
    assert_eq!(range_after(&mut office, "inventory", &all), ["10.00", "20.00"]);

    assert_eq!(office.total(), "10.21");
    assert_eq!(range_after(&mut office, "inventory", ""), ["20.00", "20.00"]);
}
