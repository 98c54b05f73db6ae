//! Amounts, compared with an independent computation in Python.

use super::DAY;
use super::random::{any_versions, simulated_year};
use e2l_tests::run_python;
use serde_json::Value;

#[test]
fn amounts_are_those_of_exact_fractions_over_a_simulated_year() {
    let mut random = fastrand::Rng::with_seed(25);
    let office = simulated_year(&mut random);
    let now = office.0.now;
    let day = |ago: i64| e2l_event::Day::of(now - ago * DAY).to_string();
    let directory = office.0.network.root().join("fractions");
    std::fs::create_dir(&directory).unwrap();
    let write = |name: &str, value: &Value| std::fs::write(directory.join(name), value.to_string()).unwrap();
    write(
        "events.json",
        &office.0.network.json("user", &["events", "-n", "5000"]),
    );
    for kind @ (name, ..) in [
        ("one", "UTC", "EUR"),
        ("two", "Australia/Sydney", "JPY"),
        ("three", "America/New_York", "KWD"),
    ] {
        let versions = any_versions(&mut random, kind, now);
        versions.iter().for_each(|version| drop(office.agree_to(version)));
        let tariff = format!("provider/{name}");
        // The statement that is compared then begins within a month.
        office.does(
            "provider",
            &[
                "statement",
                "issue",
                &tariff,
                "--until",
                &day(random.i64(310..380)),
            ],
        );
        write("tariffs.json", &versions.into());
        write(
            "statement.json",
            &office.0.network.json("user", &["statement", "draft", &tariff]),
        );
        let (code, found) = run_python("statement.py", &[&directory]);
        assert_eq!(code, Some(0), "{name}: {found}");
        assert!(found.contains("\"lines\": 27"), "{found}");
    }
}
