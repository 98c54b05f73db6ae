//! `e2l portal`. `tests/conformance/portal.py` uses it as customers and a control panel do.

use super::Provider;
use crate::billing::console::screenshots;
use e2l_tests::{binary, made_up_id, run_python};
use jiff::{Timestamp, tz::TimeZone};
use serde_json::json;
use std::path::Path;

const SECOND: i64 = 1_000_000_000;
/// Every text of a customer has its name, which therefore must be in no answer to another.
const CUSTOMERS: [&str; 3] = ["alpaca", "bison", "coyote"];

/// Three customers since last month. Each has had three jobs of 1,000 certain seconds in it, and a server has run for an hour.
fn provider(voters: usize) -> Provider {
    let provider = Provider::start(voters);
    let (mut lines, now) = (Vec::new(), Timestamp::now().as_second() * SECOND);
    let mut event = |customer: &str, name: &str, action: &str, nano: i64| {
        let name = format!("{customer}-{name}");
        let attributes = json!({
            "name": name, "image": "alpine", "com.docker.compose.project": format!("{customer}-site"), "com.docker.compose.service": "app",
        });
        let actor = json!({ "ID": made_up_id(&name), "Attributes": attributes });
        lines.push((
            nano,
            json!({ "Type": "container", "Action": action, "Actor": actor, "timeNano": nano }).to_string()
                + "\n",
        ));
    };
    for customer in CUSTOMERS {
        for day in [3, 10, 17] {
            let from = TimeZone::UTC
                .to_timestamp(provider.day(1, day).into())
                .unwrap()
                .as_second()
                * SECOND;
            for (action, seconds) in [("create", 0), ("start", 1), ("die", 1002), ("destroy", 1003)] {
                event(customer, &format!("job-{day}"), action, from + seconds * SECOND);
            }
        }
        let today = TimeZone::UTC
            .to_timestamp(provider.day(2, 1).into())
            .unwrap()
            .as_second()
            * SECOND;
        let from = (now - 3600 * SECOND).max(today + 1);
        event(customer, "server", "create", from - 1);
        event(customer, "server", "start", from);
        event(customer, "next", "create", now);
    }
    lines.sort();
    let source = format!(
        "replay:{}",
        provider.file(
            "events.jsonl",
            String::from_iter(lines.into_iter().map(|(_, line)| line))
        )
    );
    assert!(
        provider
            .network
            .collector(1, &["--source", &source, "--exit-when-done"])
            .wait()
            .unwrap()
            .success()
    );
    let rows = CUSTOMERS.map(|name| {
        format!(
            "{name},basic,{name}-site,{},\"<i>{name}</i>, \"\"Söhne\"\" & Co\",{name}@example.org\n",
            provider.day(1, 1)
        )
    });
    let sheet = provider.file(
        "customers.csv",
        "customer,plan,projects,from,name,email\n".to_owned() + &rows.concat(),
    );
    provider.says(&format!("customer import {sheet}"));
    provider
}

fn use_portal(provider: &Provider, scenario: &str, more: &[String]) {
    let (program, root, directory) = (binary("e2l"), provider.network.root(), screenshots());
    let mut arguments = vec![&*program, &root, &directory, Path::new(scenario)];
    arguments.extend(more.iter().map(Path::new));
    let (code, said) = run_python("portal.py", &arguments);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn a_link_leads_to_an_accepted_bill_and_an_answered_dispute() {
    use_portal(&provider(1), "browser", &[]);
}

#[test]
fn page_shows_own_readings_and_words_each_term() {
    use_portal(&provider(1), "terms", &[]);
}

#[test]
fn bills_are_mailed_after_their_backup_through_outages_and_restarts() {
    use_portal(&provider(1), "messages", &[]);
}

#[test]
fn a_panel_manages_customers_and_a_link_shows_nothing_of_others() {
    use_portal(&provider(1), "api", &[]);
}

#[test]
fn a_stamped_bill_is_valid_from_its_file_alone() {
    use_portal(&provider(1), "stamps", &[]);
}

#[test]
fn restore_brings_back_bills_and_events_and_repeats_no_number() {
    let directory = tempfile::tempdir().unwrap();
    let (code, said) = run_python("provider.py", &[&binary("e2l"), directory.path()]);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
#[ignore = "long"]
fn a_write_that_is_repeated_while_the_ledger_stands_still_is_noted_once() {
    let provider = provider(3);
    use_portal(
        &provider,
        "stall",
        &["developer", "user"].map(|actor| provider.network.peer_process(actor).to_string()),
    );
}

#[test]
#[ignore = "long"]
fn schemathesis_finds_no_departure_from_the_description() {
    use_portal(&provider(1), "schemathesis", &[]);
}
