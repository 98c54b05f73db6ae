//! `e2l tariff coverage` accounts for all recorded run time.

use super::{Office, PROJECT, column, hourly, on_the_second};
use e2l_event::{Day, Observation};
use serde_json::json;

const HOUR: i64 = 3600;

#[test]
fn coverage_names_the_reason_for_all_that_no_statement_bills() {
    let scenario = on_the_second();
    let (now, blog) = (scenario.now, (PROJECT.0, "blog"));
    // Within the gap, `billed` may have been paused, which is free.
    let [gap_from, gap_to] = [22, 21].map(|hours| (now - hours * HOUR * 1_000_000_000).to_string());
    let mut gap = scenario.report(
        "gap",
        21 * HOUR,
        &[("kind", "unread"), ("from", &gap_from), ("to", &gap_to)],
    );
    gap.observation = Observation::Gap;
    let lives = [
        vec![scenario.report("heartbeat", 200 * HOUR, &[]), gap],
        scenario.life("billed", 31 * HOUR, 20 * HOUR, &[PROJECT]),
        scenario.life("old", 100 * HOUR, 95 * HOUR, &[PROJECT]),
        scenario.life("stranger", 9 * HOUR, 5 * HOUR, &[blog]),
    ];
    let mut office = Office::set(&lives, scenario);
    let from = Day::of(now - 9 * super::DAY).to_string();
    let lines = json!([{ "name": "Run time", "per": "hour", "price": "1", "paused": "0" }]);
    office.agree_to(&hourly(
        "shop",
        json!({ "from": from, "late_days": 2, "lines": lines }),
    ));
    let first = office.height() + 1;
    let forged = office.0.life("forged", 8 * HOUR, 5 * HOUR, &[PROJECT]);
    office.0.record(&forged);
    let heights = format!("{first}-{}", office.height());
    for actor in ["provider", "user"] {
        office.does(
            actor,
            &[
                "tariff",
                "exclude",
                "provider/shop",
                "provider/collector-1",
                &heights,
            ],
        );
    }
    // Its end was never recorded.
    let mut lost = office.0.life("lost", 4 * HOUR, 2 * HOUR, &[PROJECT]);
    (lost[2].action, lost[2].facts) = ("destroy".to_owned(), None);
    office.record(lost);

    let coverage = format!("tariff coverage --since {from}");
    let rows = office
        .0
        .network
        .json("provider", &Vec::from_iter(coverage.split(' ')));
    assert_eq!(
        column(&rows, "selector"),
        ["old", "stranger", "forged", "lost", "billed"].map(|name| format!("container={name}"))
    );
    assert_eq!(
        column(&rows, "reason"),
        ["late", "no-tariff", "excluded", "uncertain", "uncertain"]
    );
    assert_eq!(
        column(&rows, "run_seconds"),
        [5, 4, 3, 2, 1].map(|hours| (hours * HOUR).to_string())
    );
    let said = office.says(&coverage);
    assert!(
        said.contains("(10:00:00) is billed") && said.contains("10:00:00 of it is in no statement yet"),
        "{said}"
    );
    assert_eq!(office.statement("issue")["total"], "10.00");
    assert!(!office.says(&coverage).contains("in no statement yet"));
    let corrected = office.0.life("corrected", 3 * HOUR, HOUR, &[PROJECT]);
    office.record(corrected);
    let said = office.says(&coverage);
    assert!(said.contains("2:00:00 of it is in no statement yet"), "{said}");
}
