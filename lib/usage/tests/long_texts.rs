//! Long texts of a malicious collector. Code that copies or parses such a text for each of many things runs out of time or memory here.

use crate::lives::{ALWAYS, ID, SECOND, event, gap, inspected, said, seconds, watch};
use e2l_ledger::event::report::GapKind;
use e2l_ledger::event::{Event, Observation, Resources};
use e2l_usage::{Life, Meter, Uncertainty, Usage, Watch, brief_gap};

const MANY: i64 = 100_000;
const COUNT: u128 = MANY.unsigned_abs() as u128;
const CPU: i64 = 1_000_000_000;

/// A text of a megabyte. Such texts differ only at their ends.
fn long(number: i64) -> String {
    format!("{}{number:02}", "r".repeat(1 << 20))
}

fn limited(mut event: Event, resources: Resources) -> Event {
    event.facts.get_or_insert_default().resources = Some(resources);
    event
}

fn pinned(event: Event, cpus: String) -> Event {
    let resources = Resources {
        cpuset_cpus: Some(cpus),
        ..Resources::default()
    };
    limited(event, resources)
}

#[test]
fn many_runs_cut_up_a_gap_with_a_long_reason() {
    let runs = (0..MANY).map(|run| inspected("die", 2 * run + 1, 2 * run, Some(2 * run + 1)));
    let first = [event("create", 0), gap(0, 2 * MANY, &long(0))];
    let history: Vec<Event> = first.into_iter().chain(runs).collect();
    let (none, mut usage) = (Watch::default(), Usage::within(ALWAYS));
    usage.add("all", "m", &Life::of(ID, &history, &none), &none);
    let line = &usage.lines()[0];
    assert_eq!(seconds(line.measured.run), (COUNT, 2 * COUNT));
    assert_eq!(line.reasons, [Uncertainty::Gap(GapKind::Unread)]);
}

#[test]
fn many_updates_contradict_a_long_set_of_cpus() {
    const PINNED: usize = 500_000;
    let watch = watch(&[0, MANY].map(|second| said("heartbeat", Observation::Observed, second, &[])));
    let start = || inspected("start", 0, 0, None);
    let long = Life::of(ID, &[pinned(start(), vec!["0"; PINNED].join(","))], &watch);
    let update = |second: i64| {
        let resources = Resources {
            nano_cpus: Some((1 + second % 2 * 2) * CPU),
            ..Resources::default()
        };
        limited(
            if second == 0 {
                start()
            } else {
                event("update", second)
            },
            resources,
        )
    };
    let updated = Life::of(ID, &(0..MANY).map(update).collect::<Vec<_>>(), &watch);
    for (own, other) in [(&long, &updated), (&updated, &long)] {
        let mut life = own.clone();
        life.compare(&watch, other, &watch, "m/other");
        let all = COUNT * u128::from(CPU.unsigned_abs());
        assert_eq!(
            seconds(life.measure(ALWAYS, &watch).metered[Meter::Cpu]),
            (2 * all, PINNED as u128 * all)
        );
    }
}

/// The two sets have the same size. The collector has missed a change all the same.
#[test]
fn another_set_of_as_many_cpus_is_a_change_of_limits() {
    let start = |second: i64, cpus: &str| pinned(inspected("start", second, second, None), cpus.to_owned());
    let life = Life::of(ID, &[start(0, "0"), start(10, "1")], &Watch::default());
    assert_eq!(life.unknown_limits[0].time.to, 10 * SECOND);
}

#[test]
fn a_brief_gap_says_when_and_why_and_has_no_padding() {
    let usual = gap(0, 10, "the engine was restarted");
    let brief = Event::decode(&brief_gap(&usual.encode()).unwrap()).unwrap();
    assert_eq!(
        (brief.attributes, brief.actor_id),
        (usual.attributes.clone(), usual.actor_id)
    );
    let mut padded = pinned(gap(0, 10, &long(0)), long(1));
    padded.attributes.insert("padding".to_owned(), long(2));
    (padded.scope, padded.action, padded.actor_id) = (long(3), long(4), long(5));
    let brief = brief_gap(&padded.encode()).unwrap();
    assert!(brief.len() < 2000, "{}", brief.len());
    let brief = Event::decode(&brief).unwrap();
    assert_eq!(brief.attributes["to"], usual.attributes["to"]);
    assert!(brief.attributes["reason"].starts_with("rrr"));
}
