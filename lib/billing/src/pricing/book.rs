//! The customer's containers, and the times in which each version of a tariff bills them.

use crate::money::{Exact, round};
use crate::statement::Rules;
use crate::tariff::label_days::LabelDays;
use crate::tariff::measure::{Quantity, Span, Window};
use crate::tariff::terms::{PricedLine, Terms};
use billing_terms::Bills;
use e2l_ledger::Action;
use e2l_usage::{
    Container, End, EventRef, Filter, Gathered, Interval, Key, Life, REPORT_DELAY, Recorder, Run, SHORT_ID,
    SeriesHistory, Uncertainty, Watch, continued_life, merged,
};
use std::collections::{BTreeMap, BTreeSet};

/// If more than this many runs of a container start at the same time, each of these runs lists at most this
/// many events. No container engine reports such runs, so the limit only bounds the work that forged events
/// cause.
const SHARED_EVENTS: usize = 8;

/// A container's runs, according to the collectors that the tariff's `recorded_by` names.
pub struct ContainerUsage<'a> {
    pub container: &'a Container,
    pub life: Life,
    pub watch: &'a Watch,
    /// The recordings of the collectors that have replaced the first one, in their order.
    later: Vec<(&'a Container, &'a Watch)>,
    /// The smallest interval that contains all runs, and all times in which the container may have run.
    hull: Interval,
    /// For each run, the first event on the ledger that records it. `None` if the container has no event that
    /// affects usage.
    first_records: Vec<Option<&'a EventRef>>,
}

impl<'a> ContainerUsage<'a> {
    /// Returns the events from the start of `run` up to the start of the next run.
    pub fn events_of(&self, run: &Run) -> Vec<EventRef> {
        events_of(run, &self.life.runs, |time| self.container.deciding_events(time))
    }

    /// Returns the quantity that each run adds to the line `priced` within `scope`. A final item without a
    /// run covers the time outside all runs in which the container may also have run. `life` is `self.life`,
    /// or a modified copy.
    pub fn quantities<'b>(
        &self,
        life: &'b Life,
        scope: VersionScope<'_>,
        priced: &PricedLine,
    ) -> impl Iterator<Item = (Option<&'b Run>, Quantity)> + use<'b> {
        let quantities = priced.measure.of_runs(life, self.watch, &self.window(scope));
        life.runs.iter().map(Some).chain([None]).zip(quantities)
    }

    /// Returns the container's billable time under the line `priced` within `scope`.
    pub fn spans(&self, scope: VersionScope<'_>, priced: &PricedLine) -> Vec<Span> {
        priced.measure.spans(&self.life, &self.window(scope))
    }

    /// Returns a scope's time, without what was recorded more than `late_days` afterwards.
    fn window(&self, scope: VersionScope<'_>) -> Window<impl Fn(Option<usize>, i64) -> i64> {
        let late = scope.terms.late();
        Window {
            since: scope.since,
            period: scope.time,
            earliest: move |number: Option<usize>, from: i64| {
                let event = number.map_or_else(
                    || next_event(self.container, from),
                    |number| self.first_record(number),
                );
                event.map_or(i64::MIN, |event| event.block_time_nano.saturating_sub(late))
            },
        }
    }

    /// Assumes that an open run with a sign of life since `from` has certainly lasted until `until`.
    fn continue_through(&mut self, Interval { from, to: until }: Interval) {
        let last = self.life.runs.last_mut();
        if let Some(run) = last.filter(|run| run.end == End::Open && run.time.to >= from) {
            if let Some(pause) = run.pauses.last_mut().filter(|pause| pause.to == run.time.to) {
                pause.to = pause.to.max(until);
            }
            run.time.to = run.time.to.max(until);
            self.hull.to = self.hull.to.max(until);
            self.life
                .unknown
                .retain(|unknown| unknown.why != Uncertainty::Unconfirmed);
        }
    }

    /// Returns the event that first records the run with this index.
    pub fn first_record(&self, number: usize) -> Option<&'a EventRef> {
        *self.first_records.get(number)?
    }

    /// Returns whether the container may add to the line `priced` within `scope`. A run that ended just
    /// before the scope can still count, because it is extended to the line's minimum duration or step.
    pub fn is_near(&self, scope: VersionScope<'_>, priced: &PricedLine) -> bool {
        let until = self.hull.to.saturating_add(priced.measure.overhang().max(1));
        Interval::new(self.hull.from, until).common(scope.time).is_some()
    }

    /// Returns the times in which a name selects the container. Each collector's names count up to its last report, and
    /// the last one's beyond.
    fn times_of_name(&self, filter: &Filter) -> Vec<Interval> {
        let (mut times, mut reported) = (filter.times(self.container, self.watch), self.watch.last_report());
        for (container, watch) in &self.later {
            let Some(since) = reported.filter(|since| watch.last_report() > Some(*since)) else {
                continue;
            };
            let (before, after) = (Interval::new(i64::MIN, since), Interval::new(since, i64::MAX));
            let named = filter.times(container, watch);
            times = merged(
                before
                    .common_with(&times)
                    .chain(after.common_with(&named))
                    .collect(),
            );
            reported = watch.last_report();
        }
        times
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
            later: recordings[1..].to_vec(),
            container,
            life,
            watch,
            hull,
        })
    }
}

/// Returns the first event on the ledger that reports a run's start or end. `next` is the start of the next
/// run.
fn first_record<'a>(container: &'a Container, run: &Run, next: i64) -> Option<&'a EventRef> {
    let from = run.time.from.saturating_sub(REPORT_DELAY);
    let events = container.deciding_events(Interval::new(from, next.max(run.time.from.saturating_add(1))));
    let reports = |event: &&EventRef| match Action::of(&event.action) {
        Action::Start | Action::Running => true,
        Action::Clock => event.time_nano == run.time.from,
        Action::Die | Action::Inspect => event.time_nano >= run.time.to.saturating_sub(REPORT_DELAY),
        _ => false,
    };
    events.iter().filter(reports).min_by_key(|event| event.height)
}

/// Returns the first event at or after `from` that affects the container's usage. If there is none, returns
/// the last such event before `from`.
fn next_event(container: &Container, from: i64) -> Option<&EventRef> {
    let [before, after] = [(i64::MIN, from), (from, i64::MAX)]
        .map(|(from, to)| container.deciding_events(Interval::new(from, to)));
    after.first().or(before.last())
}

/// Returns the events that belong to `run`, which is one of the ascending `runs`. `within` returns the
/// container's events within an interval.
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

/// One container as each collector has recorded it, with that collector's reports about itself.
type Recordings<'a> = BTreeMap<&'a Recorder, (&'a Container, &'a Watch)>;

/// The hosts of the customer's containers. Each collector watches a host of its own, unless it has recorded a
/// container that another collector of its actor has recorded too, on a host of the same name.
pub struct Hosts<'a> {
    /// For some collectors, one that sorts before it and watches the same host.
    same: BTreeMap<&'a Recorder, &'a Recorder>,
}

impl<'a> Hosts<'a> {
    fn of<'b>(containers: impl Iterator<Item = &'b Recordings<'a>>) -> Self
    where
        'a: 'b,
    {
        let mut hosts = Self {
            same: BTreeMap::new(),
        };
        for recordings in containers.filter(|recordings| recordings.len() > 1) {
            let mut firsts = BTreeMap::new();
            for (&recorder, (_, watch)) in recordings {
                let first = *firsts
                    .entry((&recorder.actor, &watch.host().name))
                    .or_insert(recorder);
                let (one, other) = (hosts.of_collector(first), hosts.of_collector(recorder));
                hosts
                    .same
                    .extend((one != other).then(|| (one.max(other), one.min(other))));
            }
        }
        hosts
    }

    /// Returns the collector that stands for a collector's host.
    pub fn of_collector(&self, mut collector: &'a Recorder) -> &'a Recorder {
        while let Some(other) = self.same.get(collector) {
            collector = other;
        }
        collector
    }
}

/// The customer's containers with their runs. They are kept separately for each `recorded_by`: the actor or
/// collector whose events a tariff version bills.
pub struct UsageBook<'a> {
    pub rules: Rules,
    pub versions: &'a [Terms],
    pub hosts: Hosts<'a>,
    /// The readings of the customer's owners.
    pub readings: &'a [SeriesHistory],
    /// The same without their late time, for each `late_days` of the versions, in nanoseconds.
    timely: BTreeMap<i64, Vec<SeriesHistory>>,
    usage: BTreeMap<&'a str, Vec<ContainerUsage<'a>>>,
    /// Pairs of recording actor and id, for Docker and Podman containers.
    ids: BTreeSet<(&'a str, &'a str)>,
    labels: &'a LabelDays,
}

impl<'a> UsageBook<'a> {
    /// Builds the book from the containers in `read`. If several collectors have recorded one container,
    /// their recordings are merged.
    pub fn of(
        rules: Rules,
        versions: &'a [Terms],
        (read, readings): (&'a [Gathered], &'a [SeriesHistory]),
        labels: &'a LabelDays,
    ) -> Self {
        let mut all: BTreeMap<_, Recordings<'_>> = BTreeMap::new();
        let mut ids = BTreeSet::new();
        for (container, watch) in read.iter().flat_map(Gathered::recordings) {
            if !container.id.contains('/') {
                ids.insert((container.recorder.actor.as_str(), container.id.as_str()));
            }
            let recordings = all.entry(container.identity()).or_default();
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
                    ContainerUsage::of(&counting)
                });
                each.collect()
            });
        }
        let timely = BTreeSet::from_iter(versions.iter().map(Terms::late))
            .into_iter()
            .map(|late| {
                (
                    late,
                    Vec::from_iter(
                        readings
                            .iter()
                            .map(|history| history.clone().counted_within(late)),
                    ),
                )
            });
        Self {
            rules,
            versions,
            hosts: Hosts::of(all.values()),
            readings,
            timely: timely.collect(),
            usage: books,
            ids,
            labels,
        }
    }

    /// Keeps only the containers with these ids.
    pub fn only(mut self, ids: &BTreeSet<String>) -> Self {
        self.usage
            .values_mut()
            .for_each(|all| all.retain(|usage| ids.contains(&usage.container.id)));
        self
    }

    /// Assumes that no level lapses within `time`.
    pub fn renewed(mut self, time: Interval) -> Self {
        for history in self.timely.values_mut().flatten() {
            let mut next = time.to;
            for reading in history.readings.iter_mut().rev() {
                if reading.lapses && time.contains(reading.time.to) {
                    reading.time.to = next;
                }
                next = next.min(reading.time.from);
            }
        }
        self
    }

    /// Assumes that the open runs with a sign of life since the start of `time` have certainly lasted until its end.
    pub fn continued(mut self, time: Interval) -> Self {
        self.usage
            .values_mut()
            .flatten()
            .for_each(|usage| usage.continue_through(time));
        self
    }

    /// Returns the containers that were recorded by the collectors which the scope's tariff version names in
    /// `recorded_by`.
    pub fn recorded_for(&self, scope: VersionScope<'_>) -> &[ContainerUsage<'a>] {
        let usage = self.usage.get(scope.terms.tariff.recorded_by.as_str());
        usage.map_or(&[][..], Vec::as_slice)
    }

    /// Returns the readings of the customer's owners, without the time that is too late for the scope's version.
    pub fn timely_readings(&self, scope: VersionScope<'_>) -> &[SeriesHistory] {
        self.timely.get(&scope.terms.late()).map_or(&[], Vec::as_slice)
    }

    /// Returns whether the value of a `container=` selector is the id of a container other than `container`.
    /// Anybody could use that id as the name of their own container, and such a container must not match.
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

    /// Returns the parts of a scope's time in which a line bills a container, ascending.
    pub fn billed(
        &self,
        usage: &ContainerUsage<'_>,
        scope: VersionScope<'_>,
        priced: &PricedLine,
    ) -> Vec<Interval> {
        if !priced.rate.counts_containers() {
            return Vec::new();
        }
        self.labels.billed(scope.terms, priced, scope.time, |filter| {
            self.matches(usage, filter)
        })
    }

    /// Returns the parts of a scope's time in which one of its selectors selects a container, ascending.
    pub fn selected_by(
        &self,
        usage: &ContainerUsage<'_>,
        scope: VersionScope<'_>,
        filter: &Filter,
    ) -> Vec<Interval> {
        self.labels
            .within(filter, scope.time, &self.matches(usage, filter))
    }

    /// Returns the times in which a selector matches a container, ascending.
    fn matches(&self, usage: &ContainerUsage<'_>, filter: &Filter) -> Vec<Interval> {
        match self.rules {
            _ if self.is_id_of_another(filter, usage.container) => Vec::new(),
            Rules::V1 => Vec::from_iter(
                filter
                    .holds(usage.container, usage.watch)
                    .then_some(Interval::ALWAYS),
            ),
            Rules::V2 if filter.key == Key::Container => usage.times_of_name(filter),
            Rules::V2 => self.labels.matches(filter, usage.container, usage.watch),
        }
    }

    /// Returns the lines that a line continues in the versions that apply within a scope's time, which may lie before its own
    /// version began.
    pub fn continued_lines(
        &self,
        scope: VersionScope<'_>,
        priced: &PricedLine,
    ) -> Vec<(VersionScope<'a>, &'a PricedLine)> {
        let all = scopes(self.versions, scope.time).into_iter();
        Vec::from_iter(
            all.filter_map(|earlier| Some((earlier, scope.terms.continued(earlier.terms)[priced.place]?))),
        )
    }

    /// Returns the parts of a scope's time in which any line bills a container, ascending.
    pub fn billed_by_any_line(&self, usage: &ContainerUsage<'_>, scope: VersionScope<'_>) -> Vec<Interval> {
        let lines = scope.terms.lines.iter();
        merged(lines.flat_map(|line| self.billed(usage, scope, line)).collect())
    }

    /// Returns the containers that a line bills and that ran within the scope's time, or shortly before it.
    /// If a container is billed in several separate intervals, it is returned once for each, with the scope
    /// narrowed to that interval.
    pub fn selected<'b>(
        &'b self,
        scope: VersionScope<'b>,
        priced: &'b PricedLine,
    ) -> impl Iterator<Item = (&'b ContainerUsage<'a>, VersionScope<'b>)> {
        let near = self
            .recorded_for(scope)
            .iter()
            .filter(move |usage| usage.is_near(scope, priced));
        near.flat_map(move |usage| {
            let times = self.billed(usage, scope, priced).into_iter();
            times.map(move |time| (usage, VersionScope { time, ..scope }))
        })
    }
}

/// A tariff version, and the part of a statement's period in which it applies.
#[derive(Debug, Clone, Copy)]
pub struct VersionScope<'a> {
    pub terms: &'a Terms,
    pub time: Interval,
    /// Start of the tariff's first version, in nanoseconds since the Unix epoch.
    pub since: i64,
}

impl VersionScope<'_> {
    /// Picks the lowest or the highest value, as the tariff's `bills` field says.
    pub fn billed<T>(self, (least, most): (T, T)) -> T {
        match self.terms.tariff.bills {
            Bills::Lowest => least,
            Bills::Highest => most,
        }
    }

    /// Returns the scope of the same version with another time.
    pub fn narrowed(self, time: Interval) -> Self {
        Self { time, ..self }
    }

    /// Returns the part of a month before `moment` whose usage counts towards its free units, tiers and caps.
    pub fn counted_before(self, month: Interval, moment: i64) -> Interval {
        Interval::new(self.terms.allowance_time(month).from.max(self.since), moment)
    }

    /// Rounds an amount as the version says.
    pub fn rounded(self, exact: &Exact) -> Exact {
        round(exact, self.terms.tariff.decimals(), self.terms.tariff.rounding)
    }
}

/// Iterates over the lines of all tariff versions in `scopes`, each with its version's scope.
pub fn priced<'a>(
    scopes: &'a [VersionScope<'a>],
) -> impl Iterator<Item = (VersionScope<'a>, &'a PricedLine)> {
    let each = scopes.iter();
    each.flat_map(|scope| scope.terms.lines.iter().map(|priced| (*scope, priced)))
}

/// Splits an interval among the tariff's versions. Each version applies from its first day until the next
/// version begins, or the tariff ends.
pub fn scopes(versions: &[Terms], time: Interval) -> Vec<VersionScope<'_>> {
    let nexts = versions.iter().skip(1).map(|terms| terms.from);
    let held = versions.iter().zip(nexts.chain([i64::MAX]));
    let since = versions.first().map_or(i64::MAX, |first| first.from);
    let scopes = held.filter_map(|(terms, until)| {
        let time = Interval::new(terms.from, until.min(terms.until)).common(time)?;
        Some(VersionScope { terms, time, since })
    });
    scopes.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Digest;

    /// How many events each run shows, if the runs begin at these moments. One event happens at each moment
    /// before `until`.
    fn shown(starts: &[i64], until: i64) -> Vec<usize> {
        let run = |from: &i64| Run {
            time: Interval::new(*from, *from),
            end: End::Unknown,
            is_exact: false,
            pauses: Vec::new(),
            restarts: 0,
            is_continued: false,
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
