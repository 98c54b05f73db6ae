//! Whoever writes a bill that is not private is told so.

use super::validity::path;
use super::{Office, PROJECT, hourly, on_the_second};
use e2l_event::attributes::RESTATED;
use serde_json::json;

#[test]
fn only_a_bill_that_reads_a_collectors_history_comes_with_a_warning() {
    let scenario = on_the_second();
    let lives = [
        scenario.life("web", 7200, 3600, &[PROJECT, (RESTATED, "daily")]),
        // As a collector of release 0.1.0 records it.
        scenario.life("old", 7200, 3600, &[(PROJECT.0, "blog")]),
    ];
    let office = Office::set(&lives, scenario);
    let out = path(&office.0.network, "bill.html");
    for (project, warns) in [("shop", false), ("blog", true)] {
        office.agree_to(&hourly(
            project,
            json!({ "containers": [format!("project={project}")] }),
        ));
        let said = office.says(&format!("statement issue provider/{project} --out {out}"));
        assert_eq!(said.contains("this file is not private"), warns, "{said}");
    }
    for (name, selector, warns) in [("a", "service=shop/web", false), ("b", "container=web", true)] {
        let said = office.propose(&hourly(name, json!({ "containers": [selector] })));
        assert_eq!(said.contains("keep a bill private"), warns, "{said}");
    }
}
