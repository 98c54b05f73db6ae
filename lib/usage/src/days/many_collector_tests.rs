//! Tests against an actor with very many collectors. They take far too long if a cost is multiplied by the
//! number of collectors.

use super::summary::DaySummary;
use crate::collector::recorder::Recorder;
use crate::collector::watch::Watch;
use crate::interval::Interval;
use crate::metering::usage::{Line, Usage};
use crate::recording::combine;
use crate::recording::combine::compared_life;
use crate::recording::container::Container;
use crate::recording::key::Key;
use crate::runs::life::Uncertainty;
use e2l_ledger::event::{Event, EventKind, Facts, Observation};
use e2l_ledger::proof::PageEntry;
use e2l_ledger::{Digest, Member, Provenance, Role};
use e2l_reader::Summary;
use std::sync::Arc;

const SECOND: i64 = 1_000_000_000;
const ALWAYS: Interval = Interval {
    from: 0,
    to: i64::MAX,
};

/// Returns a `die` event whose facts have the run's start and end, given in seconds.
fn died(image: &str, (from, to): (i64, i64)) -> Event {
    Event {
        kind: EventKind::Container,
        action: "die".to_owned(),
        actor_id: "ab".repeat(32),
        attributes: [("image".to_owned(), image.to_owned())].into(),
        scope: "local".to_owned(),
        time: to,
        time_nano: to * SECOND,
        received_nano: to * SECOND,
        sequence: 1,
        observation: Observation::Observed,
        facts: Some(Facts {
            started_nano: Some(from * SECOND),
            finished_nano: Some(to * SECOND),
            ..Facts::default()
        }),
    }
}

fn recording((actor, number): (&str, i64), image: &str, runs: &[(i64, i64)]) -> Container {
    let recorder = Recorder {
        actor: actor.to_owned(),
        name: number.to_string(),
    };
    let first = died(image, runs[0]);
    let mut container = Container::new(recorder, first.actor_id.clone(), &first, (0, 0));
    runs.iter().for_each(|run| container.note(&died(image, *run)));
    container
}

/// Returns the usage line of the image `web`.
fn usage(recordings: &[Container]) -> Line {
    let (watch, mut usage) = (Watch::default(), Usage::within(ALWAYS));
    let recorded = recordings.iter().map(|one| (one, one.life(&watch), &watch));
    combine::add(&mut usage, &Key::Image, recorded.collect());
    usage
        .lines()
        .into_iter()
        .find(|line| line.group == "web")
        .unwrap()
}

/// Returns the lowest and the highest run time in seconds, and asserts that both ways to compute them agree.
fn seconds(recordings: &[Container]) -> (i64, i64) {
    let watch = Watch::default();
    let watched: Vec<_> = recordings.iter().map(|one| (one, &watch)).collect();
    let run = compared_life(&watched).measure(ALWAYS, &watch).run;
    assert_eq!(run, usage(recordings).measured.run);
    (run.least as i64 / SECOND, run.most as i64 / SECOND)
}

/// Returns `count` runs of five seconds, with five seconds between them.
fn runs(count: i64) -> Vec<(i64, i64)> {
    (0..count).map(|run| (10 * run, 10 * run + 5)).collect()
}

#[test]
fn many_collectors_contradict_a_container_with_many_runs() {
    let mut all = vec![recording(("honest", 0), "web", &runs(30_000))];
    all.extend((0..50_000).map(|number| recording(("liar", number), "web", &[(0, 2)])));
    assert_eq!(seconds(&all), seconds(&all[..2]));
    assert_eq!(seconds(&all), (149_997, 150_000));
}

#[test]
fn many_collectors_name_another_image_for_a_container_with_many_runs() {
    let mut all = vec![recording(("honest", 0), "web", &runs(20_000))];
    all.extend((0..50_000).map(|number| recording(("liar", number), "other", &[(0, 5)])));
    assert_eq!(usage(&all).measured, usage(&all[..2]).measured);
    assert_eq!(usage(&all).measured.run.least, 0);
}

#[test]
fn many_collectors_take_each_others_place() {
    let each = runs(100_000).into_iter().zip(0..);
    let all: Vec<Container> = each
        .map(|(run, number)| recording(("a", number), "web", &[run]))
        .collect();
    assert_eq!(seconds(&all).1, 500_000, "no run gets lost");
    let watch = Watch::default();
    let life = compared_life(&all[..18].iter().map(|one| (one, &watch)).collect::<Vec<_>>());
    assert_eq!(
        life.runs.len(),
        17,
        "the first recording and 16 further ones tell runs"
    );
    let last = life.unknown.last().unwrap();
    assert_eq!(last.time, Interval::new(170 * SECOND, 175 * SECOND));
    assert_eq!(last.why, Uncertainty::Contradicted("a/17".to_owned()));
}

#[test]
fn many_collectors_of_a_liar_do_not_crowd_out_another_actor() {
    let lies = (0..100).map(|number| recording(("liar", number), "web", &[(0, 90)]));
    let all: Vec<Container> = lies
        .chain([recording(("honest", 0), "web", &[(0, 10)])])
        .collect();
    assert_eq!(seconds(&all), (10, 90));
}

#[test]
fn many_collectors_of_a_liar_do_not_go_on_with_another_actors_container() {
    let mut all = vec![recording(("honest", 0), "web", &[(0, 10)])];
    all.extend((0..100).map(|number| recording(("liar", number), "web", &[(0, 10), (20, 90)])));
    assert_eq!(
        seconds(&all),
        (10, 80),
        "their later run counts only for the highest"
    );
}

#[test]
fn a_first_recording_that_knows_little_hides_no_run_of_another_actor() {
    let liar = recording(("liar", 0), "web", &[(0, 5)]);
    let honest = recording(("honest", 0), "web", &[(100, 700)]);
    assert_eq!(seconds(&[liar, honest]).1, 605);
}

#[test]
fn many_collectors_record_one_container_on_one_day() {
    const MANY: usize = 100_000;
    let value = died("web", (0, 5)).encode();
    let entry = |number: usize| PageEntry {
        provenance: Provenance {
            transaction: Digest::ZERO,
            sender: Arc::new(Member {
                actor: "liar".to_owned(),
                role: Role::Collector,
                name: format!("{number:06}"),
            }),
            height: 1,
            index: 0,
            block_time_nano: i64::MAX,
        },
        value: value.clone(),
    };
    let mut record = DaySummary::default();
    for number in 0..MANY {
        record.push(entry(number)).unwrap();
    }
    let mut record: DaySummary = borsh::from_slice(&borsh::to_vec(&record).unwrap()).unwrap();
    for number in (0..=MANY).rev() {
        record.push(entry(number)).unwrap();
    }
    assert_eq!(
        (record.recorders.len(), record.recordings.len()),
        (MANY + 1, MANY + 1)
    );
    for (number, recorded) in record.recordings.iter().enumerate() {
        assert_eq!(
            record.recorder(recorded.recorder).unwrap().name,
            format!("{number:06}")
        );
        assert_eq!(recorded.events().count(), if number < MANY { 2 } else { 1 });
    }
}

/// The liar leaves pieces of one second undisputed. Each piece alone would be too short for a contradiction.
#[test]
fn a_liar_does_not_cut_up_what_another_actor_contradicts() {
    let pieces = (1..=30).map(|run| (3 * run, 3 * run + 1));
    let pieces: Vec<_> = [(0, 1)].into_iter().chain(pieces).collect();
    let first = recording(("provider", 0), "web", &[(0, 91)]);
    let witness = recording(("customer", 0), "web", &[(0, 1)]);
    let liar = recording(("liar", 0), "web", &pieces);
    assert_eq!(seconds(&[first.clone(), witness.clone()]), (1, 91));
    assert_eq!(seconds(&[first, liar, witness]), (1, 91));
}

#[test]
fn overlapping_runs_do_not_repeat_the_doubts_between_another_collectors_runs() {
    const MANY: i64 = 1000;
    let long = Vec::from_iter((0..MANY).map(|number| (100 + 2 * number, 100_000 + 2 * number)));
    let short = Vec::from_iter((0..MANY).map(|number| (10_000 + 10 * number, 10_005 + 10 * number)));
    let all = [
        recording(("honest", 0), "web", &[(0, 10)]),
        recording(("liar", 0), "web", &short),
        recording(("liar", 1), "web", &long),
    ];
    // The liar's collectors began after these runs, so they contradict nothing.
    let mut watch = Watch::default();
    let heartbeat = Event {
        kind: EventKind::Collector,
        action: "heartbeat".to_owned(),
        ..died("web", (0, 200_000))
    };
    watch.note(&heartbeat, |_| true);
    let life = compared_life(&all.each_ref().map(|one| (one, &watch)));
    assert!(life.unknown.len() < 4000, "{} doubts", life.unknown.len());
    let whole = Interval::new(100 * SECOND, (100_000 + 2 * (MANY - 1)) * SECOND);
    assert_eq!(life.unknown_times(), [whole]);
}
