//! What a malicious collector can record in bulk. Code whose cost is a product of two such counts needs far too long for each test.

use crate::lives::{ALWAYS, ID, SECOND, event, gap, inspected, said, seconds, watch};
use e2l_ledger::event::report::GapKind;
use e2l_ledger::event::{Event, Facts, Observation, Resources};
use e2l_usage::{Life, LifeEvents, Meter, Range, Uncertainty, Usage, Watch};

const MANY: i64 = 100_000;
const COUNT: u128 = MANY.unsigned_abs() as u128;
const CPU: i64 = 1_000_000_000;

fn heartbeat(second: i64) -> Event {
    said("heartbeat", Observation::Observed, second, &[])
}

/// The host has 1 CPU in even seconds and 3 CPUs in odd ones.
fn hosts() -> impl Iterator<Item = Event> {
    let cpus = |second: i64| [("cpus", (1 + second % 2 * 2).to_string())];
    let hosts = (0..MANY).map(move |second| said("engine", Observation::Observed, second, &cpus(second)));
    hosts.chain([heartbeat(MANY)])
}

/// Every odd second is a gap.
fn gaps(reason: fn(i64) -> String) -> impl Iterator<Item = Event> {
    (0..MANY / 2).map(move |number| gap(2 * number + 1, 2 * number + 2, &reason(number)))
}

/// The start of a container without limits.
fn start() -> Event {
    limited(inspected("start", 0, 0, None), 0)
}

fn limited(mut event: Event, cpus: i64) -> Event {
    event.facts.get_or_insert_with(Facts::default).resources = Some(Resources {
        nano_cpus: Some(cpus * CPU),
        ..Resources::default()
    });
    event
}

/// Runs of one second, with one second between them.
fn runs(count: i64) -> impl Iterator<Item = Event> {
    (0..count).map(|run| inspected("die", 2 * run + 1, 2 * run, Some(2 * run + 1)))
}

fn cpu_seconds(cpu: Range) -> (u128, u128) {
    let ((least, most), one) = (seconds(cpu), u128::from(CPU.unsigned_abs()));
    (least / one, most / one)
}

#[test]
fn many_containers_on_a_host_that_changes_often() {
    let watch = watch(&hosts().collect::<Vec<_>>());
    for _ in 0..MANY {
        let measured = Life::of(ID, &[start()], &watch).measure(ALWAYS, &watch);
        assert_eq!(cpu_seconds(measured.metered[Meter::Cpu]), (2 * COUNT, 2 * COUNT));
    }
}

#[test]
fn many_hosts_told_backwards() {
    let engine = |second: i64| {
        said(
            "engine",
            Observation::Observed,
            second,
            &[("cpus", second.to_string())],
        )
    };
    let mut watch = Watch::default();
    (0..5 * MANY)
        .rev()
        .for_each(|second| watch.note(&engine(second), |_| true));
    assert_eq!(watch.host_at(7 * SECOND).cpus, Some(7));
}

#[test]
fn many_containers_that_may_have_had_a_limit_or_the_changing_host() {
    let watch = watch(&hosts().collect::<Vec<_>>());
    let other = Life::of(ID, &[limited(start(), 2)], &watch);
    for _ in 0..MANY {
        let mut life = Life::of(ID, &[start()], &watch);
        life.compare(&watch, &other, &watch, "m/other");
        let cpu = life.measure(ALWAYS, &watch).metered[Meter::Cpu];
        assert_eq!(cpu_seconds(cpu), (3 * COUNT / 2, 2 * COUNT));
    }
}

#[test]
fn many_containers_and_many_gaps_with_many_reasons() {
    let watch = watch(
        &hosts()
            .chain(gaps(|number| number.to_string()))
            .collect::<Vec<_>>(),
    );
    let mut usage = Usage::within(ALWAYS);
    for _ in 0..MANY {
        let life = Life::of(ID, &[start()], &watch);
        assert!(life.unknown_pauses.is_empty(), "no life has a copy of the gaps");
        usage.add("all", "m", &life, &watch);
    }
    let line = &usage.lines()[0];
    assert_eq!(seconds(line.measured.paused), (0, COUNT * COUNT / 2));
    assert_eq!(line.reasons, [Uncertainty::Gap(GapKind::Unread)]);
}

#[test]
fn many_containers_whose_start_may_be_in_one_of_many_gaps() {
    let watch = watch(&gaps(|_| "away".to_owned()).collect::<Vec<_>>());
    for _ in 0..10 * MANY {
        let life = Life::of(ID, &[event("die", MANY)], &watch);
        assert_eq!(life.unknown[0].time.from, (MANY - 1) * SECOND);
    }
}

#[test]
fn many_gaps_do_not_cut_up_the_contradictions_of_many_containers() {
    let honest = watch(&[heartbeat(0), heartbeat(MANY)]);
    let liar = watch(&hosts().chain(gaps(|_| "away".to_owned())).collect::<Vec<_>>());
    let denied = Life::of(ID, &[event("create", 0)], &liar);
    for _ in 0..MANY {
        let mut life = Life::of(ID, &[start()], &honest);
        life.compare(&honest, &denied, &liar, "m/liar");
        assert_eq!(life.unknown.len(), 1);
        assert_eq!(
            life.unknown[0].why,
            Uncertainty::Contradicted("m/liar".to_owned())
        );
        assert_eq!(seconds(life.measure(ALWAYS, &honest).run), (0, COUNT));
    }
}

#[test]
fn many_runs_with_many_uncertain_and_contradicted_limits() {
    let watch = watch(&[heartbeat(0), heartbeat(4 * MANY)]);
    let life = |more: i64| {
        let runs = runs(2 * MANY)
            .zip(0..)
            .map(|(run, number)| limited(run, more + number % 2));
        Life::of(ID, &runs.collect::<Vec<_>>(), &watch)
    };
    let mut own = life(1);
    own.compare(&watch, &life(3), &watch, "m/other");
    assert_eq!(
        cpu_seconds(own.measure(ALWAYS, &watch).metered[Meter::Cpu]),
        (3 * COUNT, 7 * COUNT)
    );
}

#[test]
fn many_runs_go_on_after_many_runs() {
    let (all, none) = (runs(6 * MANY), Watch::default());
    let all: Vec<Event> = all.collect();
    let mut life = Life::of(ID, &all[..all.len() / 2], &none);
    life.continue_with(&none, &Life::of(ID, &all, &none));
    assert_eq!(life.runs.len(), all.len());
}

#[test]
fn many_runs_told_backwards() {
    let mut told = LifeEvents::default();
    for second in (0..5 * MANY).rev().map(|run| 10 * run) {
        told.note(&inspected("start", second, second, None));
        told.note(&event("die", second + 5));
    }
    let none = Watch::default();
    let measured = told.life(ID, &none).measure(ALWAYS, &none);
    assert_eq!(seconds(measured.run), (20 * COUNT, 25 * COUNT));
}

#[test]
fn many_runs_and_many_pauses_at_one_moment() {
    let mut told = LifeEvents::default();
    for _ in 0..3 * MANY {
        told.note(&inspected("die", 5, 5, Some(5)));
        told.note(&event("pause", 5));
    }
    let none = Watch::default();
    let measured = told.life(ID, &none).measure(ALWAYS, &none);
    assert_eq!(
        (u128::from(measured.starts), seconds(measured.paused)),
        (3 * COUNT, (0, 0))
    );
}
