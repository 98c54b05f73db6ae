//! Lives of containers as collectors record them, and what they come to.

use e2l_ledger::event::report::GapKind;
use e2l_ledger::event::{Day, Event, EventKind, Facts, Observation, Resources};
use e2l_usage::{End, Interval, Life, Measured, Meter, Range, Uncertainty, Usage, Watch};
use proptest::prelude::*;
use std::collections::BTreeMap;

pub const SECOND: i64 = 1_000_000_000;
const DAY: i64 = 86_400 * SECOND;
pub const ID: &str = "web";
pub const ALWAYS: Interval = Interval {
    from: 0,
    to: i64::MAX,
};

/// An event of the container, at a second.
pub fn event(action: &str, second: i64) -> Event {
    Event {
        kind: EventKind::Container,
        action: action.to_owned(),
        actor_id: ID.to_owned(),
        attributes: BTreeMap::new(),
        scope: "local".to_owned(),
        time: second,
        time_nano: second * SECOND,
        received_nano: second * SECOND,
        sequence: 1,
        observation: Observation::Observed,
        facts: None,
    }
}

/// The same with what inspection says: seconds of the start and of the end.
pub fn inspected(action: &str, second: i64, started: i64, finished: Option<i64>) -> Event {
    Event {
        facts: Some(Facts {
            started_nano: Some(started * SECOND),
            finished_nano: finished.map(|second| second * SECOND),
            exit_code: finished.map(|_| 3),
            ..Facts::default()
        }),
        ..event(action, second)
    }
}

pub fn said(action: &str, observation: Observation, second: i64, attributes: &[(&str, String)]) -> Event {
    let attributes = attributes
        .iter()
        .map(|(name, value)| ((*name).to_owned(), value.clone()));
    Event {
        kind: EventKind::Collector,
        observation,
        attributes: attributes.collect(),
        ..event(action, second)
    }
}

pub fn gap(from: i64, to: i64, reason: &str) -> Event {
    let attributes = [
        ("from", (from * SECOND).to_string()),
        ("to", (to * SECOND).to_string()),
        ("reason", reason.to_owned()),
    ];
    said("gap", Observation::Gap, to, &attributes)
}

pub fn watch(events: &[Event]) -> Watch {
    let mut watch = Watch::default();
    events.iter().for_each(|event| watch.note(event, |_| true));
    watch
}

/// Seconds of a run's start and end.
fn times(life: &Life) -> Vec<(i64, i64)> {
    let runs = life.runs.iter();
    runs.map(|run| (run.time.from / SECOND, run.time.to / SECOND))
        .collect()
}

/// Lowest and highest seconds.
pub fn seconds(range: Range) -> (u128, u128) {
    let second = u128::from(SECOND.unsigned_abs());
    (range.least / second, range.most / second)
}

#[test]
fn a_run_lasts_from_its_start_to_its_end_by_inspection() {
    let history = [
        event("create", 9),
        inspected("start", 11, 10, None),
        inspected("die", 71, 10, Some(70)),
        inspected("start", 80, 80, None),
        inspected("die", 80, 80, Some(79)),
    ];
    let life = Life::of(ID, &history, &Watch::default());
    assert_eq!(
        times(&life),
        [(10, 70), (80, 80)],
        "an end before its start counts nothing"
    );
    assert!(life.runs.iter().all(|run| run.is_exact) && life.unknown.is_empty());
    let measured = life.measure(ALWAYS, &Watch::default());
    assert_eq!(seconds(measured.run), (60, 60));
    assert_eq!(
        (measured.starts, measured.restarts, measured.exits[&3]),
        (2, 1, 2)
    );
}

#[test]
fn a_container_that_was_gone_before_it_could_be_inspected_has_a_range_of_a_second() {
    let history = [
        inspected("start", 10, 10, None),
        event("die", 20),
        event("destroy", 20),
    ];
    let life = Life::of(ID, &history, &Watch::default());
    assert_eq!(life.unknown[0].why, Uncertainty::NotInspected);
    assert_eq!(seconds(life.measure(ALWAYS, &Watch::default()).run), (9, 10));
}

#[test]
fn what_inspection_says_later_corrects_the_events_time() {
    let history = [
        event("start", 11),
        event("die", 21),
        Event {
            observation: Observation::Inferred,
            ..inspected("inspect", 20, 10, Some(20))
        },
    ];
    // Times of the stream are late by less than a second.
    let history = history.map(|event| match event.facts {
        None => Event {
            time_nano: event.time_nano - SECOND / 2,
            ..event
        },
        Some(_) => event,
    });
    let life = Life::of(ID, &history, &Watch::default());
    assert_eq!(times(&life), [(10, 20)]);
    assert!(life.unknown.is_empty() && life.runs[0].is_exact, "{life:?}");
}

#[test]
fn a_kill_while_it_is_paused_ends_the_pause() {
    let history = [
        inspected("start", 10, 10, None),
        event("pause", 20),
        event("unpause", 25),
        event("pause", 30),
        inspected("die", 40, 10, Some(40)),
    ];
    let measured = Life::of(ID, &history, &Watch::default()).measure(ALWAYS, &Watch::default());
    assert_eq!(
        (seconds(measured.run), seconds(measured.paused)),
        ((30, 30), (15, 15))
    );
}

#[test]
fn an_inventory_by_another_clock_makes_no_pause_longer() {
    let history = [
        inspected("start", 10, 10, None),
        event("pause", 100),
        event("unpause", 101),
        inspected("die", 1000, 10, Some(1000)),
    ];
    let names = [("containers", format!("{ID}@10")), ("paused", ID.to_owned())];
    // It was made while the container was paused; the collector's clock is ahead of the engine's.
    let watch = watch(&[
        said("heartbeat", Observation::Observed, 5, &[]),
        said("inventory", Observation::Observed, 102, &names),
    ]);
    let measured = Life::of(ID, &history, &watch).measure(ALWAYS, &watch);
    assert_eq!(seconds(measured.paused), (1, 1));
}

#[test]
fn days_beyond_the_clock_are_at_the_end_of_time() {
    let from = |day: &str| e2l_usage::time_of(Day::parse(day).unwrap()).from;
    assert_eq!(from("1970-01-02"), DAY);
    assert_eq!((from("2300-01-01"), from("9999-12-31")), (i64::MAX, i64::MAX));
}

#[test]
fn pauses_before_the_collector_began_are_not_known_and_one_that_goes_on_is() {
    let started = Event {
        observation: Observation::Inferred,
        ..inspected("start", 10, 10, None)
    };
    let history = [
        started,
        event("unpause", 130),
        inspected("die", 140, 10, Some(140)),
    ];
    let names = [("containers", format!("{ID}@10")), ("paused", ID.to_owned())];
    let watch = watch(&[said("inventory", Observation::Observed, 100, &names)]);
    let life = Life::of(ID, &history, &watch);
    assert_eq!(seconds(life.measure(ALWAYS, &watch).paused), (30, 120));
    assert!(
        life.unknown_pauses
            .iter()
            .all(|unknown| unknown.why == Uncertainty::Before)
    );
}

#[test]
fn a_run_that_goes_on_counts_up_to_its_collectors_last_word_and_no_further() {
    let history = [inspected("start", 10, 10, None)];
    let watch = watch(&[said("heartbeat", Observation::Observed, 600, &[])]);
    let life = Life::of(ID, &history, &watch);
    assert_eq!((times(&life), life.runs[0].end), (vec![(10, 600)], End::Open));
    assert_eq!(life.measure(ALWAYS, &watch).open, 1);
}

#[test]
fn an_inventory_is_no_sign_of_life_for_a_run_that_it_calls_unconfirmed() {
    let history = [inspected("start", 10, 10, None), event("destroy", 900)];
    for (unconfirmed, alive) in [("other", 600), (ID, 10), ("*", 10)] {
        let names = [
            ("containers", ID.to_owned()),
            ("unconfirmed", format!("0:{unconfirmed}")),
        ];
        let watch = watch(&[said("inventory", Observation::Observed, 600, &names)]);
        assert_eq!(times(&Life::of(ID, &history, &watch)), [(10, alive)]);
    }
}

#[test]
fn a_successor_confirms_the_run_that_its_predecessor_could_not() {
    let watch = watch(&[said(
        "heartbeat",
        Observation::Observed,
        600,
        &[("unconfirmed", "0:*".to_owned())],
    )]);
    for ended in [300, 900] {
        let history = [
            inspected("start", 10, 10, None),
            inspected("die", ended, 10, Some(ended)),
        ];
        let mut life = Life::of(ID, &history[..1], &watch);
        life.continue_with(&watch, &Life::of(ID, &history, &Watch::default()));
        assert_eq!(
            life.measure(ALWAYS, &watch).run.least,
            ((ended - 10) * SECOND) as u128
        );
    }
}

#[test]
fn an_end_that_was_not_read_lies_between_the_last_sign_of_life_and_the_gaps_end() {
    let history = [
        inspected("start", 10, 10, None),
        gap(10, 1000, "container is gone, its end was not read"),
        event("destroy", 1000),
    ];
    let life = Life::of(ID, &history, &Watch::default());
    assert_eq!(seconds(life.measure(ALWAYS, &Watch::default()).run), (0, 990));
    // An inventory that names it is a sign of life.
    let inventory = [("containers", format!("other@5 {ID}@10"))];
    let watch = watch(&[said("inventory", Observation::Observed, 900, &inventory)]);
    let life = Life::of(ID, &history, &watch);
    assert_eq!(seconds(life.measure(ALWAYS, &watch).run), (890, 990));
    assert!(
        life.unknown
            .iter()
            .any(|unknown| unknown.why == Uncertainty::Gap(GapKind::Unread))
    );
}

#[test]
fn runs_that_were_not_read_are_unknown_and_those_around_them_are_not() {
    let history = [
        inspected("start", 10, 10, None),
        inspected("die", 20, 10, Some(20)),
        gap(20, 50, "runs between were not read"),
        inspected("start", 50, 50, None),
        inspected("die", 60, 50, Some(60)),
    ];
    let life = Life::of(ID, &history, &Watch::default());
    assert_eq!(seconds(life.measure(ALWAYS, &Watch::default()).run), (20, 50));
}

#[test]
fn what_was_reserved_is_counted_from_each_change_on() {
    let limits = |nano_cpus: Option<i64>, memory: i64| Resources {
        nano_cpus,
        memory: Some(memory),
        ..Resources::default()
    };
    let with = |mut event: Event, resources: Resources| {
        event.facts.get_or_insert_default().resources = Some(resources);
        event
    };
    let history = [
        with(inspected("start", 10, 10, None), limits(Some(SECOND / 2), 100)),
        with(event("update", 20), limits(Some(2 * SECOND), 300)),
        with(event("update", 30), limits(None, 0)),
        inspected("die", 40, 10, Some(40)),
    ];
    let host = [("cpus", "8".to_owned()), ("memory", "1000".to_owned())];
    let watch = watch(&[said("engine", Observation::Observed, 1, &host)]);
    let measured = Life::of(ID, &history, &watch).measure(ALWAYS, &watch);
    // Half a CPU, two, and all of the host's eight, for ten seconds each.
    assert_eq!(
        measured.metered[Meter::Cpu].least / 1_000_000_000_000_000_000,
        5 + 20 + 80
    );
    assert_eq!(seconds(measured.metered[Meter::Memory]), (14_000, 14_000));
    assert_eq!(
        measured.unlimited[Meter::Cpu],
        u128::from(10 * SECOND.unsigned_abs())
    );
}

#[test]
fn limits_that_were_read_after_a_change_say_nothing_of_the_time_before() {
    let read = |mut event: Event, at: i64, cpus: i64| {
        event.received_nano = at * SECOND;
        event.facts.get_or_insert_default().resources = Some(Resources {
            nano_cpus: Some(cpus * SECOND),
            ..Resources::default()
        });
        event
    };
    let host = [("cpus", "8".to_owned()), ("memory", "1000".to_owned())];
    let watch = watch(&[said("engine", Observation::Observed, 1, &host)]);
    let cpu_seconds = |history: &[Event]| {
        let cpu = Life::of(ID, history, &watch).measure(ALWAYS, &watch).metered[Meter::Cpu];
        let unit = 1_000_000_000_000_000_000;
        (cpu.least / unit, cpu.most / unit)
    };
    let end = inspected("die", 40, 10, Some(40));
    // The start was read after the update, and the creation before it.
    let known = [
        read(event("create", 9), 9, 1),
        read(inspected("start", 10, 10, None), 25, 4),
        read(event("update", 20), 25, 4),
        end.clone(),
    ];
    assert_eq!(cpu_seconds(&known), (10 + 80, 10 + 80));
    // The start arrived just before the update, and its inspection already showed the new limits.
    let raced = |cpus: i64| {
        [
            read(event("create", 9), 9, 1),
            read(inspected("start", 10, 10, None), 19, cpus),
            read(event("update", 20), 20, 4),
            end.clone(),
        ]
    };
    assert_eq!(cpu_seconds(&raced(4)), (10 + 80, 10 + 80));
    assert_eq!(cpu_seconds(&raced(1)), (10 + 80, 10 + 80));
    // Nothing was read before the update: it may have been anything.
    let unknown = [
        read(event("create", 9), 25, 4),
        read(inspected("start", 10, 10, None), 25, 4),
        read(event("update", 20), 25, 4),
        end.clone(),
    ];
    assert_eq!(cpu_seconds(&unknown), (80, 80 + 80));
    // Inspection failed at the start, so the limits before the update are unknown.
    let unread = [
        inspected("start", 10, 10, None),
        read(event("update", 20), 25, 4),
        end.clone(),
    ];
    assert_eq!(cpu_seconds(&unread), (80, 80 + 80));
    // Nobody read, and a comparison found the change: it was some time within the gap.
    let inferred = [
        read(event("create", 9), 9, 1),
        read(inspected("start", 10, 10, None), 10, 1),
        gap(20, 30, "limits were changed while it was not read"),
        read(event("update", 30), 30, 4),
        end,
    ];
    assert_eq!(cpu_seconds(&inferred), (20 + 40, 10 + 40 + 40));
}

#[test]
fn runs_that_follow_each_other_within_a_second_are_told_apart() {
    let at = |action: &str, tenths: i64| Event {
        time_nano: tenths * SECOND / 10,
        ..event(action, tenths / 10)
    };
    let history = [
        at("start", 100),
        at("die", 103),
        at("start", 107),
        at("die", 110),
        at("start", 116),
        at("die", 119),
    ];
    let life = Life::of(ID, &history, &Watch::default());
    let lengths: Vec<u64> = life
        .runs
        .iter()
        .map(|run| run.time.length() * 10 / SECOND.unsigned_abs())
        .collect();
    assert_eq!(lengths, [3, 3, 3]);
}

#[test]
fn a_host_that_grows_changes_nothing_of_what_was() {
    let host = |second, cpus: &str| {
        said(
            "engine",
            Observation::Observed,
            second,
            &[("cpus", cpus.to_owned())],
        )
    };
    let watch = watch(&[host(1, "8"), host(25, "16")]);
    let mut start = inspected("start", 10, 10, None);
    // More CPUs than there are numbers: whoever records events chooses them.
    let most = format!("0-{0},0-{0}", i64::MAX);
    start.facts.get_or_insert_default().resources = Some(Resources {
        cpuset_cpus: Some(most),
        ..Resources::default()
    });
    let history = [start, inspected("die", 40, 10, Some(40))];
    let cpu = Life::of(ID, &history, &watch).measure(ALWAYS, &watch).metered[Meter::Cpu];
    assert_eq!(cpu.least / 1_000_000_000_000_000_000, 15 * 8 + 15 * 16);
    assert_eq!(cpu.least, cpu.most);
}

#[test]
fn a_run_that_began_while_nobody_read_may_be_as_long_as_that() {
    let watch = watch(&[
        said("heartbeat", Observation::Observed, 1, &[]),
        gap(10, 30, "the engine was restarted"),
    ]);
    // Neither its creation nor its start was read.
    let history = [event("kill", 20), event("die", 21), event("destroy", 25)];
    let life = Life::of(ID, &history, &watch);
    assert_eq!(seconds(life.measure(ALWAYS, &watch).run), (0, 11));
}

#[test]
fn many_gaps_around_many_runs_take_room_for_each_once() {
    let runs = (0..2000).flat_map(|run| {
        let (from, to) = (10 * run, 10 * run + 5);
        [
            inspected("start", from, from, None),
            inspected("die", to, from, Some(to)),
        ]
    });
    let history: Vec<Event> = runs.collect();
    let gaps: Vec<Event> = (0..2000)
        .map(|gap_of| gap(0, 20_000 + gap_of, &format!("{gap_of}")))
        .collect();
    let watch = watch(&gaps);
    let life = Life::of(ID, history.iter().chain(&gaps), &watch);
    assert!(life.unknown.len() + life.unknown_pauses.len() < 10_000);
}

#[test]
fn a_group_shows_how_many_ran_at_once() {
    let mut usage = Usage::within(Interval::new(0, 100 * SECOND));
    for (from, to) in [(10, 50), (40, 60), (60, 90), (200, 300)] {
        let history = [
            inspected("start", from, from, None),
            inspected("die", to, from, Some(to)),
        ];
        usage.add(
            "web",
            "provider",
            &Life::of(ID, &history, &Watch::default()),
            &Watch::default(),
        );
    }
    let lines = usage.lines();
    assert_eq!((lines[0].containers, lines[0].most_at_once), (3, 2));
    assert_eq!(seconds(lines[0].measured.run), (90, 90));
}

/// Whatever is recorded, in whatever order: late, twice, or with holes.
fn histories() -> impl Strategy<Value = Vec<Event>> {
    let one = (0..9_u8, 0..400 * 86_400_i64, 0..90_000_i64, any::<bool>());
    let one = one.prop_map(|(kind, second, length, has_facts)| match (kind, has_facts) {
        (0 | 1, true) => inspected("start", second, second, None),
        (0 | 1, false) => event("start", second),
        (2 | 3, true) => inspected("die", second + length, second, Some(second + length)),
        (2 | 3, false) => event("die", second + length),
        (4, _) => event("pause", second),
        (5, _) => event("unpause", second),
        (6, _) => event("destroy", second),
        (7, _) => gap(second, second + length, "not read"),
        _ => event("update", second),
    });
    proptest::collection::vec(one, 0..60).prop_map(|mut events| {
        // Mostly in order, with some that come late.
        events.sort_by_key(|event| event.time_nano / DAY);
        events
    })
}

/// What adds up over time.
fn sums(measured: &Measured) -> [u128; 10] {
    let Measured {
        run, paused, metered, ..
    } = measured;
    let (cpu, memory) = (metered[Meter::Cpu], metered[Meter::Memory]);
    [
        run.least,
        run.most,
        paused.least,
        paused.most,
        cpu.least,
        cpu.most,
        memory.least,
        memory.most,
        measured.starts.into(),
        measured.exits.values().sum::<u64>().into(),
    ]
}

/// What a life comes to within 100 s once it is compared with what another collector says.
fn compared(own: &[Event], other: &[Event], (watch_own, watch_other): (&Watch, &Watch)) -> Measured {
    let mut life = Life::of(ID, own, watch_own);
    life.compare(
        watch_own,
        &Life::of(ID, other, watch_other),
        watch_other,
        "user/laptop",
    );
    life.measure(Interval::new(0, 100 * SECOND), watch_own)
}

#[test]
fn what_two_collectors_contradict_each_other_in_is_a_range() {
    let run = |from: i64, to: i64| {
        [
            inspected("start", from, from, None),
            inspected("die", to, from, Some(to)),
        ]
    };
    let silent = Watch::default();
    let own = run(10, 50);
    let of = |other: &[Event], watch: &Watch| seconds(compared(&own, other, (&silent, watch)).run);
    assert_eq!(of(&run(10, 50), &silent), (40, 40), "they agree");
    assert_eq!(of(&run(10, 30), &silent), (20, 40), "it ended sooner");
    assert_eq!(of(&run(10, 70), &silent), (40, 60), "it ended later");
    assert_eq!(of(&[event("create", 5)], &silent), (40, 40), "that says nothing");
    let heartbeat = |second: i64| said("heartbeat", Observation::Observed, second, &[]);
    let watched = watch(&[heartbeat(30), heartbeat(90)]);
    assert_eq!(of(&run(30, 50), &watched), (40, 40), "it had not begun before");
    let stopped = watch(&[heartbeat(1), heartbeat(30)]);
    let open = [inspected("start", 10, 10, None)];
    assert_eq!(of(&open, &stopped), (40, 40), "it has stopped since");

    let twice = [run(10, 20), run(30, 40)].concat();
    let seeing = watch(&[heartbeat(1), heartbeat(90)]);
    let of = |watch: &Watch| seconds(compared(&twice, &run(10, 20), (&silent, watch)).run);
    assert_eq!(of(&seeing), (10, 20), "it saw no second run");
    let blind = watch(&[heartbeat(1), heartbeat(90), gap(25, 60, "not read")]);
    assert_eq!(of(&blind), (20, 20), "it could not see the second run");
}

#[test]
fn who_takes_a_collectors_place_goes_on_with_its_containers() {
    let heartbeat = |second: i64| said("heartbeat", Observation::Observed, second, &[]);
    let (gone, next) = (
        watch(&[heartbeat(1), heartbeat(30)]),
        watch(&[heartbeat(40), heartbeat(90)]),
    );
    let mut life = Life::of(ID, &[inspected("start", 10, 10, None)], &gone);
    assert_eq!(times(&life), [(10, 30)]);
    let history = [
        inspected("start", 40, 10, None),
        inspected("die", 50, 10, Some(50)),
        inspected("start", 60, 60, None),
    ];
    let other = Life::of(ID, &history, &next);
    life.continue_with(&gone, &other);
    assert_eq!(times(&life), [(10, 50), (60, 90)]);
    life.compare(&gone, &other, &next, "provider/next");
    assert!(life.unknown.is_empty(), "{life:?}");
}

#[test]
fn limits_that_two_collectors_contradict_each_other_in_are_a_range() {
    let with = |nano_cpus: i64| {
        let mut start = inspected("start", 10, 10, None);
        start.facts.get_or_insert_default().resources = Some(Resources {
            nano_cpus: Some(nano_cpus),
            ..Resources::default()
        });
        [start, inspected("die", 20, 10, Some(20))]
    };
    let silent = Watch::default();
    let cpu = compared(&with(1_000_000_000), &with(3_000_000_000), (&silent, &silent)).metered[Meter::Cpu];
    let second = 1_000_000_000_000_000_000;
    assert_eq!((cpu.least / second, cpu.most / second), (10, 30));
}

proptest! {
    #[test]
    fn the_sum_of_the_days_is_the_whole(history in histories(), other in histories()) {
        let host = [("cpus", "2".to_owned()), ("memory", "7".to_owned())];
        let watch = watch(&[said("engine", Observation::Observed, 390 * 86_400, &host), gap(5000, 9_000_000, "unread")]);
        let mut life = Life::of(ID, &history, &watch);
        let others_watch = Watch::default();
        life.compare(&watch, &Life::of(ID, &other, &others_watch), &others_watch, "user/laptop");
        let whole = life.measure(Interval::new(0, 402 * DAY), &watch);
        let mut days = Measured::default();
        for day in 0..402 {
            days += &life.measure(Interval::new(day * DAY, (day + 1) * DAY), &watch);
        }
        prop_assert_eq!(sums(&days), sums(&whole));
        prop_assert!(whole.run.least <= whole.run.most && whole.paused.least <= whole.paused.most);
        prop_assert!(whole.paused.most <= whole.run.most, "a pause is within a run: {:?} {:?}", whole, life);
    }
}
