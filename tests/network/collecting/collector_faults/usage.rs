//! Whether what the ledger says of a container's life holds the truth about it.

use super::fixture::COLLECTOR;
use super::truth::{Life as TrueLife, Limits, Truth};
use e2l_event::{Event, EventKind, Observation};
use e2l_usage::{End, Interval, Life, Measured, Meter, Range, Uncertainty, Watch};

/// An event is so much later than what it tells at most, nanoseconds.
const TOLD_WITHIN: u128 = 1_000_000_000;

/// How well the ledger knows the runs.
#[derive(Debug, Default, Clone)]
pub struct Known {
    /// Finished runs on the ledger. An open run has no end that could be exact.
    pub runs: usize,
    /// Those of them whose times are those of inspection.
    pub exact: usize,
    /// Runs that overlap no gap.
    pub outside: usize,
    /// Those of them whose times are not those of inspection, each with what happened to it.
    pub inexact_outside: Vec<String>,
}

/// Compares run time, paused time, and reserved CPU and memory of each container, up to the collector's last word, with what
/// inspection has said.
///
/// # Panics
/// The truth is not between the lowest and the highest, or these are further apart than what is not known.
pub fn check(events: &[Event], truth: &Truth, host: Limits, round: &str) -> Known {
    let mut watch = Watch::default();
    let of_itself = events.iter().filter(|event| event.actor_id == COLLECTOR);
    for event in of_itself {
        watch.note(event, |id| truth.lives.contains_key(id));
    }
    let until = watch
        .last_report()
        .expect("the collector speaks of itself when it starts");
    let period = Interval::new(0, until);
    let mut known = Known::default();
    for (id, true_life) in &truth.lives {
        let history: Vec<&Event> = events.iter().filter(|event| is_of(event, id)).collect();
        if history.is_empty() {
            // It came and went while nobody read, and the engine has forgotten it.
            let removed = true_life.removed.expect("one that is there is told").1;
            let mut gaps = watch.gaps().iter().map(|gap| gap.time);
            assert!(
                gaps.any(|gap| gap.from <= true_life.created.1 && removed <= gap.to),
                "{round}: nothing tells of {id}: {true_life:#?}"
            );
            continue;
        }
        let life = Life::of(id, history.iter().copied(), &watch);
        let measured = life.measure(period, &watch);
        let context =
            || format!("{round}: {id}: {measured:#?}, {life:#?}, {true_life:#?}, {history:#?}, {watch:#?}");
        let Measured {
            run, paused, metered, ..
        } = &measured;
        let (cpu, memory) = (&metered[Meter::Cpu], &metered[Meter::Memory]);
        let cpus = |limits: Limits| {
            if limits.nano_cpus == 0 {
                host.nano_cpus
            } else {
                limits.nano_cpus
            }
        };
        let bytes = |limits: Limits| {
            if limits.memory == 0 {
                host.memory
            } else {
                limits.memory
            }
        };
        for (what, told, true_range) in [
            ("ran", run, true_life.used(until, |_| 1)),
            ("was paused", paused, true_life.paused(until)),
            ("reserved CPU", cpu, true_life.used(until, cpus)),
            ("reserved memory", memory, true_life.used(until, bytes)),
        ] {
            // What was changed while the engine forgot events, and was never read before, counts for the time before as well.
            let is_limit = what.starts_with("reserved");
            let agrees = told.least <= true_range.most && true_range.least <= told.most
                || is_limit && true_life.was_updated_within(watch.gaps());
            assert!(
                agrees,
                "it {what} for {true_range:?}, and {told:?} is told: {}",
                context()
            );
        }
        let unknown = life.unknown.iter().map(|unknown| match unknown.why {
            Uncertainty::NotInspected => TOLD_WITHIN,
            _ => u128::from(unknown.time.length()),
        });
        assert!(
            run.most - run.least <= unknown.sum::<u128>(),
            "the range is wider than what is not known: {}",
            context()
        );
        let ended = true_life
            .runs
            .iter()
            .filter(|run| run.ended.is_some_and(|(ended, _)| ended < until));
        let killed = ended.filter(|run| run.out_of_memory).count();
        if life.runs.len() == true_life.runs.len() && life.runs.iter().all(|run| run.is_exact) {
            assert_eq!(measured.out_of_memory, killed as u64, "{}", context());
        }
        let gaps_of_all = watch.gaps().iter().map(|gap| gap.time);
        let unknown = life.unknown.iter();
        let own_gaps =
            unknown.filter(|unknown| matches!(unknown.why, Uncertainty::Gap(_) | Uncertainty::Before));
        let gaps: Vec<Interval> = gaps_of_all.chain(own_gaps.map(|gap| gap.time)).collect();
        for (number, run) in (1..).zip(&life.runs).filter(|(_, run)| run.end != End::Open) {
            let is_outside = gaps.iter().all(|gap| gap.common(run.time).is_none());
            known.runs += 1;
            known.exact += usize::from(run.is_exact);
            known.outside += usize::from(is_outside);
            if is_outside && !run.is_exact {
                let removed = if true_life.ended_within.is_some() {
                    ", removed by the engine"
                } else {
                    ""
                };
                let (runs, length) = (life.runs.len(), run.time.length() / 1_000_000);
                let what = format!("run {number} of {runs}, {length} ms{removed}");
                known.inexact_outside.push(what);
            }
        }
    }
    known
}

/// Events of a container, and the gaps that name it.
fn is_of(event: &Event, id: &str) -> bool {
    event.actor_id == id && (event.kind == EventKind::Container || event.observation == Observation::Gap)
}

impl TrueLife {
    /// Whether its limits were changed within one of these times.
    fn was_updated_within(&self, gaps: &[e2l_usage::HostGap]) -> bool {
        let mut updates = self.limits.iter().skip(1).map(|(moments, _)| moments);
        updates.any(|(before, after)| {
            gaps.iter()
                .any(|gap| gap.time.from <= *after && *before <= gap.time.to)
        })
    }

    /// Time that it ran, times what it might use of something. Where a moment is known only between two others, both count.
    fn used(&self, until: i64, amount: impl Fn(Limits) -> u64) -> Range {
        let mut used = Range::default();
        for (number, run) in self.runs.iter().enumerate() {
            let last = self.ended_within.filter(|_| number + 1 == self.runs.len());
            let (sooner, later) = last.unwrap_or_else(|| {
                let ended = run.ended.map_or(until, |(ended, _)| ended);
                (ended, ended)
            });
            let of = |ended: i64| self.reserved(Interval::new(run.started, ended.min(until)), &amount);
            used.least += of(sooner).least;
            used.most += of(later).most;
        }
        used
    }

    fn reserved(&self, run: Interval, amount: impl Fn(Limits) -> u64) -> Range {
        let mut reserved = Range::default();
        let mut add = |from: i64, to: i64, least: u64, most: u64| {
            let length = Interval::new(from, to).common(run).map_or(0, Interval::length);
            reserved.least += u128::from(length) * u128::from(least);
            reserved.most += u128::from(length) * u128::from(most);
        };
        let mut since = i64::MIN;
        for (number, (_, limits)) in self.limits.iter().enumerate() {
            let held = amount(*limits);
            let Some(((before, after), next)) = self.limits.get(number + 1) else {
                add(since, i64::MAX, held, held);
                break;
            };
            let then = amount(*next);
            add(since, *before, held, held);
            add(*before, *after, held.min(then), held.max(then));
            since = *after;
        }
        reserved
    }

    /// The truth knows only between which moments a container was paused, and between which it went on. One that is killed while it is
    /// paused does not go on.
    fn paused(&self, until: i64) -> Range {
        let mut paused = Range::default();
        for (number, (action, before, after)) in self.pauses.iter().enumerate() {
            if *action != "pause" {
                continue;
            }
            let next = self
                .pauses
                .get(number + 1)
                .filter(|(action, ..)| *action == "unpause");
            let ended = self
                .runs
                .iter()
                .filter_map(|run| run.ended)
                .map(|(ended, _)| ended);
            let ended = ended.filter(|ended| *ended >= *before).min().unwrap_or(until);
            let (then, later) = next.map_or((ended, ended), |(_, then, later)| (*then, *later));
            let length =
                |from: i64, to: i64| u128::from(Interval::new(from.min(until), to.min(until)).length());
            paused.least += length(*after, then);
            paused.most += length(*before, later);
        }
        paused
    }
}
