//! The customer's containers, and the times in which each version of a tariff bills them.

use crate::quantity::Quantity;
use crate::selection::LabelDays;
use crate::terms::{Priced, Terms};
use billing_terms::Unit;
use e2l_usage::{
    Container, EventRef, Filter, Gathered, Interval, Key, Life, Recorder, Run, SHORT_ID, Watch,
    continued_life,
};
use std::collections::{BTreeMap, BTreeSet};

/// How far an event's time may differ from the start or end that it reports, nanoseconds.
const REPORTED_WITHIN: i64 = 1_000_000_000;
/// Where more runs of a container than this begin at the same moment, each shows only this many events. No engine tells such runs.
const SHARED_EVENTS: usize = 8;

/// A container, as those have recorded it whose word counts.
pub struct Ran<'a> {
    pub container: &'a Container,
    pub life: Life,
    pub watch: &'a Watch,
    /// From its first run to the end of its last, and what is unknown besides.
    hull: Interval,
    /// The event that first records each run; `None` if the container has no deciding event.
    first_records: Vec<Option<&'a EventRef>>,
}

impl<'a> Ran<'a> {
    /// The events from the start of a run up to the start of the next.
    pub fn events_of(&self, run: &Run) -> Vec<EventRef> {
        events_of(run, &self.life.runs, |time| self.container.deciding_events(time))
    }

    /// What each run adds to a line within a scope; last, without a run, what may have run besides. `life` is its own, or a variant.
    pub fn quantities<'b>(
        &'b self,
        life: &'b Life,
        scope: Scope<'b>,
        priced: &'b Priced,
    ) -> impl Iterator<Item = (Option<&'b Run>, Quantity)> {
        let earliest = move |number: Option<usize>, from: i64| {
            let event = number.map_or_else(
                || next_event(self.container, from),
                |number| self.first_record(number),
            );
            event.map_or(i64::MIN, |event| {
                event.block_time_nano.saturating_sub(scope.terms.late())
            })
        };
        priced
            .measure
            .of_runs(life, self.watch, (scope.since, scope.time), earliest)
    }

    /// The event that first records a run, by the run's number from 0.
    pub fn first_record(&self, number: usize) -> Option<&'a EventRef> {
        *self.first_records.get(number)?
    }

    /// Whether the container ran within a scope's time. The line's minimum duration is added to its last run.
    fn is_near(&self, scope: Scope<'_>, priced: &Priced) -> bool {
        let until = self.hull.to.saturating_add(priced.measure.minimum.max(1));
        Interval::new(self.hull.from, until).common(scope.time).is_some()
    }

    fn of(recordings: &[(&'a Container, &'a Watch)]) -> Option<Self> {
        let (container, watch) = recordings.first()?;
        let life = continued_life(recordings);
        let unknown = life.unknown.iter().map(|unknown| unknown.time);
        let times = life.runs.iter().map(|run| run.time).chain(unknown);
        let hull = times.reduce(|all, time| Interval::new(all.from.min(time.from), all.to.max(time.to)))?;
        let nexts = life
            .runs
            .iter()
            .skip(1)
            .map(|next| next.time.from)
            .chain([i64::MAX]);
        let first_records = life.runs.iter().zip(nexts).map(|(run, next)| {
            let each = recordings
                .iter()
                .filter_map(|(container, _)| first_record(container, run, next));
            each.min_by_key(|event| event.height)
                .or_else(|| next_event(container, run.time.from))
        });
        Some(Self {
            first_records: first_records.collect(),
            container,
            life,
            watch,
            hull,
        })
    }
}

/// The first event on the ledger that reports a run's start or its end. `next` is the start of the next run.
fn first_record<'a>(container: &'a Container, run: &Run, next: i64) -> Option<&'a EventRef> {
    let from = run.time.from.saturating_sub(REPORTED_WITHIN);
    let events = container.deciding_events(Interval::new(from, next.max(run.time.from.saturating_add(1))));
    let reports = |event: &&EventRef| match event.action.as_str() {
        "start" => true,
        "die" | "inspect" => event.time_nano >= run.time.to.saturating_sub(REPORTED_WITHIN),
        _ => false,
    };
    events.iter().filter(reports).min_by_key(|event| event.height)
}

/// A container's first deciding event from a moment on, or else its last one.
fn next_event(container: &Container, from: i64) -> Option<&EventRef> {
    let [before, after] = [(i64::MIN, from), (from, i64::MAX)]
        .map(|(from, to)| container.deciding_events(Interval::new(from, to)));
    after.first().or(before.last())
}

/// The events that show one of the ascending `runs`. `within` returns the container's events within a time.
fn events_of<'a>(run: &Run, runs: &[Run], within: impl Fn(Interval) -> &'a [EventRef]) -> Vec<EventRef> {
    let first = runs.partition_point(|other| other.time.from < run.time.from);
    let next = runs.partition_point(|other| other.time.from <= run.time.from);
    let until = runs.get(next).map_or(i64::MAX, |next| next.time.from);
    let most = if next.saturating_sub(first) > SHARED_EVENTS {
        SHARED_EVENTS
    } else {
        usize::MAX
    };
    let events = within(Interval::new(run.time.from, until));
    events.iter().take(most).cloned().collect()
}

/// What each collector has recorded of one container, with what it says of itself.
type Recordings<'a> = BTreeMap<&'a Recorder, (&'a Container, &'a Watch)>;

/// The customer's containers, for each `recorded_by` of the tariff's versions.
pub struct Book<'a> {
    ran: BTreeMap<&'a str, Vec<Ran<'a>>>,
    /// Pairs of recording actor and id, for Docker and Podman containers.
    ids: BTreeSet<(&'a str, &'a str)>,
    labels: LabelDays,
}

impl<'a> Book<'a> {
    /// From all that was read. A container that several collectors have recorded is there once.
    pub fn of(versions: &'a [Terms], read: &'a [Gathered], labels: LabelDays) -> Self {
        let mut all: BTreeMap<_, Recordings<'_>> = BTreeMap::new();
        let mut ids = BTreeSet::new();
        for (container, watch) in read.iter().flat_map(Gathered::recordings) {
            // Ids of containerd are names. Another host, or a later container, may have the same one.
            let holder = container
                .id
                .contains('/')
                .then(|| (container.recorder.name.as_str(), container.begun()));
            if holder.is_none() {
                ids.insert((container.recorder.actor.as_str(), container.id.as_str()));
            }
            let recordings = all.entry((container.id.as_str(), holder)).or_default();
            recordings
                .entry(&container.recorder)
                .or_insert((container, watch));
        }
        let mut books = BTreeMap::new();
        for terms in versions {
            let recorded_by = terms.tariff.recorded_by.as_str();
            books.entry(recorded_by).or_insert_with(|| {
                let each = all.values().filter_map(|recordings| {
                    let counting = recordings.iter().filter(|(recorder, _)| recorder.is(recorded_by));
                    let mut counting: Vec<_> = counting.map(|(_, recording)| *recording).collect();
                    counting.sort_by_key(|(container, _)| container.begun());
                    Ran::of(&counting)
                });
                each.collect()
            });
        }
        Self {
            ran: books,
            ids,
            labels,
        }
    }

    /// The containers whose recordings count for a version.
    pub fn recorded_for(&self, scope: Scope<'_>) -> &[Ran<'a>] {
        let ran = self.ran.get(scope.terms.tariff.recorded_by.as_str());
        ran.map_or(&[][..], Vec::as_slice)
    }

    /// Whether a selector is the id of another container. Anybody can give a container such a name.
    fn is_id_of_another(&self, filter: &Filter, container: &Container) -> bool {
        let (actor, value) = (container.recorder.actor.as_str(), filter.value.as_str());
        if filter.key != Key::Container || value.len() < SHORT_ID {
            return false;
        }
        let ids = self.ids.range((actor, value)..);
        let mut meant = ids.take_while(|(by, id)| *by == actor && id.starts_with(value));
        let is_meant = container.id.starts_with(value) && !container.id.contains('/');
        !is_meant && meant.next().is_some()
    }

    /// The parts of a version's time in which one of its lines bills a container, ascending.
    pub fn billed(&self, ran: &Ran<'_>, scope: Scope<'_>, priced: &Priced) -> Vec<Interval> {
        if priced.rate.per == Unit::Month {
            return Vec::new();
        }
        let holds = |filter: &Filter| {
            filter.holds(ran.container, ran.watch) && !self.is_id_of_another(filter, ran.container)
        };
        self.labels.billed(scope.terms, priced, scope.time, holds)
    }

    /// The containers that a line of a version bills, and that ran within its time or shortly before. Each comes with the time for which
    /// it is billed, and comes again for each further one.
    pub fn selected<'b>(
        &'b self,
        scope: Scope<'b>,
        priced: &'b Priced,
    ) -> impl Iterator<Item = (&'b Ran<'a>, Scope<'b>)> {
        let near = self
            .recorded_for(scope)
            .iter()
            .filter(move |ran| ran.is_near(scope, priced));
        near.flat_map(move |ran| {
            let times = self.billed(ran, scope, priced).into_iter();
            times.map(move |time| (ran, Scope { time, ..scope }))
        })
    }
}

/// A version of the tariff, and the part of a statement's time for which it holds.
#[derive(Debug, Clone, Copy)]
pub struct Scope<'a> {
    pub terms: &'a Terms,
    pub time: Interval,
    /// When the tariff's first version began.
    pub since: i64,
}

/// When each version holds within a time: from its first day up to that of the next one, or to the tariff's end.
pub fn scopes(versions: &[Terms], time: Interval) -> Vec<Scope<'_>> {
    let nexts = versions.iter().skip(1).map(|terms| terms.from);
    let held = versions.iter().zip(nexts.chain([i64::MAX]));
    let since = versions.first().map_or(i64::MAX, |first| first.from);
    let scopes = held.filter_map(|(terms, until)| {
        let time = Interval::new(terms.from, until.min(terms.until)).common(time)?;
        Some(Scope { terms, time, since })
    });
    scopes.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Digest;
    use e2l_usage::End;

    /// How many events each run shows, if the runs begin at these moments. One event happens at each moment before `until`.
    fn shown(starts: &[i64], until: i64) -> Vec<usize> {
        let run = |from: &i64| Run {
            time: Interval::new(*from, *from),
            end: End::Unknown,
            is_exact: false,
            pauses: Vec::new(),
            restarts: 0,
        };
        let event = |time_nano| EventRef {
            action: "pause".to_owned(),
            time_nano,
            height: 1,
            block_time_nano: 0,
            transaction: Digest::ZERO,
        };
        let runs: Vec<Run> = starts.iter().map(run).collect();
        let events: Vec<EventRef> = (0..until).map(event).collect();
        let within = |time: Interval| &events[time.from as usize..time.to.min(until) as usize];
        runs.iter()
            .map(|run| events_of(run, &runs, within).len())
            .collect()
    }

    #[test]
    fn only_more_than_eight_runs_of_one_moment_show_fewer_events() {
        let starts = [vec![0; 8], vec![20; 9], vec![50]].concat();
        assert_eq!(shown(&starts, 90), [vec![20; 8], vec![8; 9], vec![40]].concat());
    }

    /// Without the bound, 40,000 million events would be copied.
    #[test]
    fn many_runs_of_one_moment_and_many_events() {
        assert!(shown(&vec![0; 200_000], 200_000).iter().all(|count| *count == 8));
    }
}
