//! A collector starts while its host's clock is ahead.

use super::{DAY, Office, PROJECT, TARIFF};
use e2l_event::{Event, Observation};
use e2l_tests::Scenario;
use e2l_tests::now_nano;
use std::time::Duration;

#[test]
#[ignore = "long"]
fn pauses_are_in_doubt_only_until_the_clock_is_put_right() {
    let scenario = Scenario::start();
    let received = |event: Event| Event {
        received_nano: event.time_nano,
        ..event
    };
    let [from, to] = [scenario.now - DAY, scenario.now + DAY].map(|nano| nano.to_string());
    let mut gap = scenario.report(
        "gap",
        -86_400,
        &[("reason", "restart"), ("from", &from), ("to", &to)],
    );
    gap.observation = Observation::Gap;
    let boot = [scenario.report("engine", -86_400, &[]), gap]
        .map(received)
        .to_vec();
    let mut office = Office::set(&[boot, scenario.life("in-gap", 900, 700, &[PROJECT])], scenario);
    // The next run lasts a second. It must begin after the gap's block, and end in the past.
    std::thread::sleep(Duration::from_secs(1));
    office.0.now = now_nano();
    office.record(office.0.life("after", 1, 0, &[PROJECT]));
    office.agree_on(&TARIFF.replace("minimum_seconds = 60", "paused = \"0\""));
    let range = |office: &Office| {
        let draft = office.0.network.json("user", &["statement", "draft"]);
        ["lowest", "highest"].map(|end| draft["statement"]["lines"][0][end].clone())
    };
    assert_eq!(
        range(&office),
        ["0.00", "2.01"],
        "a leader may have backdated the block"
    );

    // The clock is now too slow. That must not remove the doubt about the first run.
    let step = received(office.0.report("clock", 3600, &[]));
    office.record(vec![step]);
    assert_eq!(range(&office), ["0.01", "2.01"]);
}
