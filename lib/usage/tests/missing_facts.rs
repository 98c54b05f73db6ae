//! What a container comes to if its collector has missed some of its life.

use crate::lives::{ALWAYS, ID, SECOND, event, gap, inspected, said, seconds, watch};
use e2l_ledger::event::{Event, Observation, Resources};
use e2l_usage::{Life, Meter, Watch};

fn with_memory(mut event: Event, bytes: i64) -> Event {
    event.facts.get_or_insert_default().resources = Some(Resources {
        memory: Some(bytes),
        ..Resources::default()
    });
    event
}

/// A start at second 10 that is inferred at another second.
fn found(second: i64, bytes: i64) -> Event {
    Event {
        observation: Observation::Inferred,
        received_nano: second * SECOND,
        ..with_memory(inspected("start", 10, 10, None), bytes)
    }
}

fn heartbeat(second: i64) -> Event {
    said("heartbeat", Observation::Observed, second, &[])
}

#[test]
fn the_limits_that_a_replacing_collector_reads_count() {
    let [old, new] = [[0, 20], [30, 50]].map(|seconds| watch(&seconds.map(heartbeat)));
    let mut life = Life::of(ID, &[with_memory(inspected("start", 10, 10, None), 1)], &old);
    let later = [found(30, 2), with_memory(event("update", 40), 4)];
    life.continue_with(&old, &Life::of(ID, &later, &new));
    assert_eq!(
        seconds(life.measure(ALWAYS, &old).metered[Meter::Memory]),
        (80, 90)
    );
}

#[test]
fn limits_that_are_read_again_have_changed_within_the_gap() {
    let watch = watch(&[heartbeat(0), gap(30, 40, "away"), heartbeat(50)]);
    // An inferred start is filed under the day of the start, so it can come before an earlier update.
    let history = [
        with_memory(inspected("start", 10, 10, None), 1),
        found(40, 4),
        with_memory(event("update", 20), 2),
    ];
    let measured = Life::of(ID, &history, &watch).measure(ALWAYS, &watch);
    assert_eq!(seconds(measured.metered[Meter::Memory]), (90, 110));
}

#[test]
fn an_end_without_a_start_does_not_prolong_an_earlier_run() {
    let history = [
        inspected("start", 10, 10, None),
        gap(15, 20, "the end of a run was not read"),
        inspected("die", 30, 20, Some(30)),
        gap(900, 910, "when it was started was not read"),
        event("die", 910),
    ];
    let none = Watch::default();
    assert_eq!(
        seconds(Life::of(ID, &history, &none).measure(ALWAYS, &none).run),
        (15, 30)
    );
}

#[test]
fn a_start_with_lower_limits_does_not_lower_those_of_the_run_before() {
    let watch = watch(&[heartbeat(0), gap(30, 40, "long ago")]);
    let history = [
        with_memory(inspected("start", 10, 10, None), 4),
        inspected("die", 1010, 10, Some(1010)),
        with_memory(inspected("start", 1011, 1011, None), 1),
    ];
    let measured = Life::of(ID, &history, &watch).measure(ALWAYS, &watch);
    assert_eq!(seconds(measured.metered[Meter::Memory]), (4000, 4000));
}

#[test]
fn a_run_that_is_found_again_after_its_removal_goes_on() {
    let watch = watch(&[0, 50].map(heartbeat));
    let history = [found(10, 1), event("destroy", 20), found(30, 1)];
    assert_eq!(
        seconds(Life::of(ID, &history, &watch).measure(ALWAYS, &watch).run),
        (40, 40)
    );
}
