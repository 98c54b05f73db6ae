//! The time of a block does not change what a collector has reported.

use super::{ACTOR, BEGINNING, DAY, Ledger, SECOND, asked, lines, minute, statement};
use e2l_ledger::event::logs::{Recording, routine};
use e2l_ledger::event::{Event, Resources, Stretch, Subject};
use e2l_usage::{Interval, Measured, Meter, Question};

const HOUR: i64 = 3600 * SECOND;

pub(super) fn said(action: &str, hour: i64, attributes: &[(&str, &str)]) -> Event {
    let attributes = attributes
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Event {
        action: action.to_owned(),
        attributes: attributes.collect(),
        ..statement("c1", BEGINNING + hour * HOUR)
    }
}

/// The start of a container without limits.
fn start(hour: i64) -> Event {
    let mut start = minute(0, hour * 3600).remove(1);
    start.facts.as_mut().unwrap().resources = Some(Resources::default());
    start
}

/// Records events, each in a block that is dated this many hours earlier.
fn recorded(events: &[(Event, i64)]) -> Ledger {
    let mut ledger = Ledger::default();
    for (event, hours) in events {
        ledger.age = BEGINNING + 30 * DAY - event.time_nano + hours * HOUR;
        ledger.record("c1", event);
    }
    ledger
}

fn measured(events: &[(Event, i64)]) -> Measured {
    lines(&recorded(events), None, asked(0, None))
        .0
        .remove(0)
        .measured
}

/// A container runs on one CPU from hour 0. This event is in a block of hour 1. The collector reports until hour 12.
fn with_backdated(event: Event) -> Measured {
    let hours = (event.time_nano - BEGINNING) / HOUR - 1;
    measured(&[
        (said("engine", 0, &[("cpus", "1")]), 0),
        (start(0), 0),
        (event, hours),
        (said("heartbeat", 12, &[]), 0),
    ])
}

fn cpu_hours(measured: &Measured) -> u128 {
    measured.metered[Meter::Cpu].least / HOUR as u128 / 1_000_000_000
}

#[test]
fn a_backdated_block_does_not_move_a_change_of_the_host() {
    assert_eq!(
        cpu_hours(&with_backdated(said("engine", 11, &[("cpus", "64")]))),
        11 + 64
    );
}

#[test]
fn a_backdated_block_does_not_move_a_pause() {
    let id = start(0).actor_id;
    let inventory = said("inventory", 11, &[("containers", &id), ("paused", &id)]);
    assert_eq!(with_backdated(inventory).paused.least, HOUR as u128);
}

#[test]
fn a_backdated_block_does_not_move_a_sign_of_life_into_an_earlier_run() {
    let probe = Event {
        action: "exec_die".to_owned(),
        ..start(11)
    };
    for sign in [
        probe,
        said("inventory", 11, &[("containers", &start(0).actor_id)]),
    ] {
        // The end of the first run is not known.
        let events = [
            (start(0), 0),
            (start(10), 5),
            (sign, 6),
            (said("heartbeat", 12, &[]), 0),
        ];
        assert_eq!(measured(&events).run.least, 2 * HOUR as u128);
    }
}

#[test]
fn a_backdated_block_does_not_hide_the_last_day_of_a_silent_collector() {
    let mut ledger = recorded(&[
        (start(25), 2),
        (said("heartbeat", 26, &[]), 3),
        (said("heartbeat", 240, &[]), 0),
    ]);
    ledger.record("c2", &statement("c2", BEGINNING + 4 * DAY));
    let question = Question {
        period: Interval::new(BEGINNING + 5 * DAY, BEGINNING + 6 * DAY),
        ..asked(0, None)
    };
    assert_eq!(lines(&ledger, None, question).0.len(), 1);
}

#[test]
fn a_fast_clock_does_not_prolong_an_open_run() {
    let inventory = said("inventory", 11, &[("containers", &start(0).actor_id)]);
    assert_eq!(measured(&[(start(0), 0), (inventory, 10)]).run.most, HOUR as u128);
}

#[test]
fn a_host_that_a_fast_clock_has_dated_is_replaced_by_the_next_one() {
    let events = [
        (said("engine", 5, &[("cpus", "64")]), 5),
        (said("engine", 1, &[("cpus", "1")]), 0),
        (start(6), 0),
        (said("heartbeat", 12, &[]), 0),
    ];
    assert_eq!(cpu_hours(&measured(&events)), 6);
}

#[test]
fn inventories_that_are_listed_under_the_time_of_backdated_blocks_are_read() {
    let mut events = vec![(said("heartbeat", 0, &[]), 0); 40];
    events.push((start(2), 1));
    events.push((said("inventory", 5, &[("containers", &start(0).actor_id)]), 4));
    events.push((said("heartbeat", 9, &[]), 8));
    // The end of the first run is not known, so it counts up to the inventory.
    events.push((start(10), 0));
    let mut ledger = recorded(&events);
    let stretch = Stretch {
        first: 32,
        last: 41,
        first_nano: BEGINNING,
        last_nano: BEGINNING + HOUR,
    };
    let history = Recording::by(ACTOR, "c1", Subject::of(&events[0].0.actor_id).unwrap()).log();
    let sender = ledger.logs[&history][0].provenance.sender.clone();
    ledger.append(routine(&history), stretch.encode().to_vec(), &sender);
    assert_eq!(
        lines(&ledger, None, asked(0, None)).0[0].measured.run.least,
        3 * HOUR as u128
    );
}
