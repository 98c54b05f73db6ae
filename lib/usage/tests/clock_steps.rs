//! A run across a step of the clock, beside other collectors' records and inventories.

use crate::lives::{ALWAYS, ID, SECOND, event, gap, inspected, said, seconds, watch};
use e2l_ledger::attributes::STEPPED;
use e2l_ledger::event::{Event, Observation};
use e2l_usage::{Life, Watch};

/// The clock is set forward `by` seconds when it shows `old`.
fn step(old: i64, by: i64) -> Event {
    let mut step = event("clock", old + by);
    step.attributes
        .insert(STEPPED.to_owned(), (by * SECOND).to_string());
    step
}

fn listing(times: &[i64]) -> Watch {
    let listed = [("containers", format!("{ID}@{}", 5000 * SECOND))];
    watch(&Vec::from_iter(times.iter().map(|second| {
        said("inventory", Observation::Observed, *second, &listed)
    })))
}

fn run(steps: &[Event], end: i64) -> Life {
    let (start, die) = (
        inspected("start", 5000, 5000, None),
        inspected("die", end, 5000, Some(end)),
    );
    Life::of(
        ID,
        [&start].into_iter().chain(steps).chain([&die]),
        &listing(&[0, 20_000]),
    )
}

#[test]
fn a_witness_that_dates_a_step_a_minute_apart_does_not_contradict() {
    for (by, apart) in [5, -5, 3600, -3600]
        .into_iter()
        .flat_map(|by| [(by, 50), (by, -50)])
    {
        let (own, witnessed) = (
            run(&[step(6000, by)], 6100 + by),
            run(&[step(6000 + apart, by)], 6100 + by),
        );
        assert_eq!(
            own.contradicted(Some(&witnessed), &listing(&[0, 20_000])),
            [],
            "{by} {apart}"
        );
    }
}

#[test]
fn a_step_that_only_one_has_seen_excuses_no_added_time() {
    let contradicted =
        |own: Life, witnessed: Life| own.contradicted(Some(&witnessed), &listing(&[0, 20_000]));
    assert_ne!(contradicted(run(&[step(6000, -3600)], 6100), run(&[], 6100)), []);
    assert_ne!(contradicted(run(&[], 9700), run(&[step(6000, 3600)], 9700)), []);
}

#[test]
fn inventories_after_a_step_show_that_the_run_went_on() {
    let history = [
        inspected("start", 5000, 5000, None),
        step(6000, 2),
        gap(9000, 9100, "gone"),
        event("destroy", 9100),
    ];
    let watch = listing(&[5500, 9000]);
    assert_eq!(
        seconds(Life::of(ID, &history, &watch).measure(ALWAYS, &watch).run),
        (3998, 4098)
    );
}

#[test]
fn a_replacing_collector_continues_a_run_after_a_step() {
    let watch = listing(&[5500, 7000]);
    let mut life = Life::of(ID, &[inspected("start", 5000, 5000, None), step(6000, 2)], &watch);
    life.continue_with(&watch, &run(&[], 9002));
    assert_eq!(seconds(life.measure(ALWAYS, &watch).run), (4000, 4000));
}

#[test]
fn a_container_that_was_found_running_is_not_paused_after_a_step() {
    let found = Event {
        observation: Observation::Inferred,
        received_nano: 5500 * SECOND,
        ..inspected("start", 5000, 5000, None)
    };
    let life = run(&[event("pause", 5100), found, step(6000, 2)], 7002);
    let paused = life.measure(ALWAYS, &listing(&[0, 20_000])).paused;
    assert_eq!(seconds(paused), (400, 400));
}

#[test]
fn a_restart_that_was_not_recorded_before_a_step_leaves_no_run_open() {
    let found = Event {
        observation: Observation::Inferred,
        received_nano: 6500 * SECOND,
        ..inspected("start", 5500, 5500, None)
    };
    for between in [vec![], vec![found.clone()], vec![found, step(7000, 3)]] {
        let end = if between.len() == 2 { 8005 } else { 8002 };
        let mut history = vec![inspected("start", 5000, 5000, None), step(6000, 2)];
        history.extend(between);
        history.push(inspected("die", end, 5500, Some(end)));
        let watch = listing(&[0, 20_000]);
        let run = Life::of(ID, &history, &watch).measure(ALWAYS, &watch).run;
        assert_eq!(seconds(run), (3000, 3000), "{} events", history.len());
    }
}

#[test]
fn a_run_is_continued_although_an_earlier_one_was_reported_after_it() {
    let life = run(&[inspected("die", 4100, 4000, Some(4100)), step(6000, 2)], 7002);
    assert_eq!(
        seconds(life.measure(ALWAYS, &listing(&[0, 20_000])).run),
        (2100, 2100)
    );
}
