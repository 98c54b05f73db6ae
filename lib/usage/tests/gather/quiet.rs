//! A container without an event in a period is found, or the answer says that it may be missing.

use super::*;
use futures::executor::block_on;

/// `start` and `die` of a container that runs for nine days.
fn long_run() -> Vec<Event> {
    let life = Life {
        number: 0,
        collector: "c1",
        begun: 60,
        runs: 9 * 86_400,
        is_removed: false,
    };
    events(&life).split_off(1)
}

/// The run time of the sixth day, and how many collectors lack an inventory.
fn sixth_day(events: &[Event]) -> (u128, usize) {
    let mut ledger = Ledger::default();
    events.iter().for_each(|event| ledger.record("c1", event));
    let question = Question {
        period: Interval::new(BEGINNING + 5 * DAY, BEGINNING + 6 * DAY),
        ..asked(0, Some(&Key::Service))
    };
    let verifier = verifier(&ledger);
    let gathered = block_on(Gatherer::new(&verifier, "eventdb", None).gather(question)).unwrap();
    let maybe_paused = gathered.without_inventory.len();
    let lines = gathered.usage(&Key::Service).lines();
    (
        lines.iter().map(|line| line.measured.run.least).sum(),
        maybe_paused,
    )
}

#[test]
fn a_replay_has_no_inventories_and_needs_none() {
    let others = (1..9)
        .flat_map(|day| minute(day, i64::from(day) * 86_400))
        .collect();
    let all = [long_run(), others].concat();
    assert_eq!(sixth_day(&all), ((DAY + 60 * SECOND) as u128, 0));
}

#[test]
fn a_collector_that_only_sends_heartbeats_is_named() {
    let heartbeats = (0..10)
        .map(|day| statement("c1", BEGINNING + day * DAY))
        .collect();
    assert_eq!(sixth_day(&[heartbeats, long_run()].concat()).1, 1);
}
