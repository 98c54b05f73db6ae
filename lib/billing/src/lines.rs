//! The lines of a tariff, for what ran within a time.

use crate::money::{Exact, exact, fixed, round};
use crate::quantity::Quantity;
use crate::reasons::Reasons;
use crate::selection::LabelDays;
use crate::statement::Line;
use crate::terms::{Priced, Terms};
use billing_terms::{Bills, Rounding};
use e2l_reader::{
    Container, EventRef, Filter, Gathered, HostCap, Interval, Key, Life, Recorder, Run, SHORT_ID, Watch,
    compared_life, rfc3339,
};
use std::collections::{BTreeMap, BTreeSet};

/// Where more runs of a container than this begin at the same moment, each shows only this many events. No engine tells such runs.
const SHARED_EVENTS: usize = 8;

/// A container, as those have recorded it whose word counts.
pub struct Ran<'a> {
    pub container: &'a Container,
    pub life: Life,
    pub watch: &'a Watch,
    /// From its first run to the end of its last, and what is unknown besides.
    hull: Interval,
}

impl<'a> Ran<'a> {
    /// The events from the start of a run up to the start of the next.
    fn events_of(&self, run: &Run) -> Vec<EventRef> {
        events_of(run, &self.life.runs, |time| self.container.deciding_events(time))
    }

    /// Whether the container ran within a scope's time. The line's minimum duration is added to its last run.
    fn is_near(&self, scope: Scope<'_>, priced: &Priced) -> bool {
        let until = self.hull.to.saturating_add(priced.measure.minimum.max(1));
        Interval::new(self.hull.from, until).common(scope.time).is_some()
    }

    fn of(recordings: &[(&'a Container, &'a Watch)]) -> Option<Self> {
        let (container, watch) = recordings.first()?;
        let life = compared_life(recordings);
        let unknown = life.unknown.iter().map(|unknown| unknown.time);
        let times = life.runs.iter().map(|run| run.time).chain(unknown);
        let hull = times.reduce(|all, time| Interval::new(all.from.min(time.from), all.to.max(time.to)))?;
        Some(Self {
            container,
            life,
            watch,
            hull,
        })
    }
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
        let holds = |filter: &Filter| {
            filter.holds(ran.container, ran.watch) && !self.is_id_of_another(filter, ran.container)
        };
        self.labels.billed(scope.terms, priced, scope.time, holds)
    }

    /// The containers that a line of a version bills, and that ran within its time or shortly before. Each comes with the time for which
    /// it is billed, and comes again for each further one.
    fn selected<'b>(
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
    since: i64,
}

/// When each version holds within a time: from its first day up to that of the next one.
pub fn scopes(versions: &[Terms], time: Interval) -> Vec<Scope<'_>> {
    let nexts = versions.iter().skip(1).map(|terms| terms.from);
    let held = versions.iter().zip(nexts.chain([i64::MAX]));
    let since = versions.first().map_or(i64::MAX, |first| first.from);
    let scopes = held.filter_map(|(terms, until)| {
        let time = Interval::new(terms.from, until).common(time)?;
        Some(Scope { terms, time, since })
    });
    scopes.collect()
}

/// What one run adds to a line.
#[derive(Debug, Clone)]
pub struct RunPart {
    /// Id of its container.
    pub container: String,
    /// The container's name.
    pub name: String,
    /// Who has recorded it, as `ACTOR/COLLECTOR`.
    pub recorder: String,
    /// The run; `None` for one that a gap may hide.
    pub run: Option<Run>,
    /// The events that show the run.
    pub events: Vec<EventRef>,
    /// The part of it that the line bills; `None` for one that a gap may hide, and where runs are counted and not their time.
    pub time: Option<Interval>,
    /// How long it was paused in that part, nanoseconds.
    pub paused: u64,
    /// What it adds to the line's quantity.
    pub exact: Exact,
    /// Whether the quantity is lower because the container's limit exceeds its host's size.
    pub is_capped: bool,
    /// See [`Life::unconfirmed_since`]. `None` if that is after the billed time.
    pub unconfirmed_since: Option<i64>,
    /// Price of one unit.
    pub price: Exact,
    /// How the line's amount is rounded.
    pub rounding: Rounding,
}

impl RunPart {
    /// What it adds to the line's quantity, as text: a decimal number, or a fraction.
    pub fn quantity(&self) -> String {
        exact(&self.exact)
    }
}

/// A line before it is written.
pub struct Sum {
    pub line: Line,
    /// Exact, in the tariff's currency.
    pub exact: Exact,
    /// Rounded.
    pub amount: Exact,
    /// The recordings that add to it, each by the place of its first event.
    pub billed: BTreeSet<(u64, u32)>,
}

/// Each line of each version, with the scope of that version.
fn priced<'a>(scopes: &'a [Scope<'a>]) -> impl Iterator<Item = (Scope<'a>, &'a Priced)> {
    let each = scopes.iter();
    each.flat_map(|scope| scope.terms.lines.iter().map(|priced| (*scope, priced)))
}

/// All lines of a statement, with numbers from 1 on.
pub fn lines(scopes: &[Scope<'_>], book: &Book<'_>) -> Vec<Sum> {
    let numbered = priced(scopes).zip(1..);
    numbered
        .map(|((scope, priced), number)| line(number, scope, priced, book))
        .collect()
}

/// A line's amount, without its quantity, containers and reasons.
pub struct Amount<'a> {
    /// The line's name.
    pub name: &'a str,
    /// Rounded, in the tariff's currency.
    pub rounded: Exact,
    /// The rounded amount as text, with the tariff's number of decimals.
    pub text: String,
}

/// The amounts of [`lines`], in their order. This is much faster, because it computes no fraction for each container.
pub fn amounts<'a>(scopes: &'a [Scope<'a>], book: &Book<'_>) -> Vec<Amount<'a>> {
    let amount = |(scope, priced): (Scope<'a>, &'a Priced)| {
        let mut all = Quantity::default();
        for (ran, scope) in book.selected(scope, priced) {
            let runs = priced
                .measure
                .of_runs(&ran.life, ran.watch, (scope.since, scope.time));
            runs.into_iter().for_each(|(_, quantity)| all += quantity);
        }
        let rounded = charged(&billed(all, scope.terms, priced), scope.terms, priced);
        Amount {
            name: &priced.rate.name,
            text: fixed(&rounded, scope.terms.tariff.decimals),
            rounded,
        }
    };
    priced(scopes).map(amount).collect()
}

/// The rounded price of a quantity.
fn charged(quantity: &Exact, terms: &Terms, priced: &Priced) -> Exact {
    round(
        &(quantity * &priced.price),
        terms.tariff.decimals,
        terms.tariff.rounding,
    )
}

/// The runs behind each line, in the order of the lines.
pub fn parts(scopes: &[Scope<'_>], book: &Book<'_>) -> Vec<Vec<RunPart>> {
    let each = priced(scopes);
    each.map(|(scope, priced)| parts_of(scope, priced, book))
        .collect()
}

fn parts_of(scope: Scope<'_>, priced: &Priced, book: &Book<'_>) -> Vec<RunPart> {
    let mut parts = Vec::new();
    for (ran, scope) in book.selected(scope, priced) {
        let uncapped = Life {
            cap: HostCap::Neither,
            ..ran.life.clone()
        };
        let runs = |life| priced.measure.of_runs(life, ran.watch, (scope.since, scope.time));
        for ((run, quantity), (_, uncapped)) in runs(&ran.life).zip(runs(&uncapped)) {
            if quantity.is_nothing() {
                continue;
            }
            let exact = billed(quantity, scope.terms, priced);
            let time = run.and_then(|run| run.time.common(scope.time));
            let time = time.filter(|_| !priced.measure.counts_runs());
            let pauses = run.into_iter().flat_map(|run| &run.pauses);
            let pauses = pauses.filter_map(|pause| pause.common(time?));
            parts.push(RunPart {
                container: ran.container.id.clone(),
                name: ran.container.name().to_owned(),
                recorder: ran.container.recorder.to_string(),
                paused: pauses.map(Interval::length).sum(),
                run: run.cloned(),
                events: run.map(|run| ran.events_of(run)).unwrap_or_default(),
                time,
                unconfirmed_since: run
                    .and_then(|run| ran.life.unconfirmed_since(run))
                    .filter(|since| *since < scope.time.to),
                is_capped: uncapped != quantity && billed(uncapped, scope.terms, priced) > exact,
                exact,
                price: priced.price.clone(),
                rounding: scope.terms.tariff.rounding,
            });
        }
    }
    parts
}

fn billed(quantity: Quantity, terms: &Terms, priced: &Priced) -> Exact {
    let (least, most) = quantity.in_units(&priced.measure);
    match terms.tariff.bills {
        Bills::Lowest => least,
        Bills::Highest => most,
    }
}

fn line(number: u32, scope: Scope<'_>, priced: &Priced, book: &Book<'_>) -> Sum {
    let (mut all, mut containers, mut runs) = (Quantity::default(), BTreeSet::new(), 0);
    let mut reasons = Reasons::within(scope.time);
    for (ran, scope) in book.selected(scope, priced) {
        let mut of_container = Quantity::default();
        for (run, quantity) in priced
            .measure
            .of_runs(&ran.life, ran.watch, (scope.since, scope.time))
        {
            of_container += quantity;
            runs += u64::from(run.is_some() && !quantity.is_nothing());
        }
        all += of_container;
        containers.extend((!of_container.is_nothing()).then(|| ran.container.begun()));
        let (least, most) = of_container.in_units(&priced.measure);
        if least != most {
            reasons.add(&ran.container.recorder, &ran.life, ran.watch);
        }
    }
    let (tariff, rate) = (&scope.terms.tariff, &priced.rate);
    let (least, most) = all.in_units(&priced.measure);
    let quantity = billed(all, scope.terms, priced);
    let price = &priced.price;
    let of = |quantity: &Exact| charged(quantity, scope.terms, priced);
    let (sum, amount) = (&quantity * price, of(&quantity));
    let line = Line {
        number,
        name: rate.name.clone(),
        tariff_version: tariff.version,
        since: rfc3339(scope.time.from),
        until: rfc3339(scope.time.to),
        per: rate.per,
        quantity: exact(&quantity),
        price: rate.price.clone(),
        exact: exact(&sum),
        amount: fixed(&amount, tariff.decimals),
        lowest: fixed(&of(&least), tariff.decimals),
        highest: fixed(&of(&most), tariff.decimals),
        containers: containers.len() as u64,
        runs,
        reasons: reasons.codes(),
    };
    Sum {
        line,
        exact: sum,
        amount,
        billed: containers,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Digest;
    use e2l_reader::End;

    /// How many events each run shows, if the runs begin at these moments. One event happens at each moment before `until`.
    fn shown(starts: &[i64], until: i64) -> Vec<usize> {
        let run = |from: &i64| Run {
            time: Interval::new(*from, *from),
            end: End::Unknown,
            is_exact: false,
            pauses: Vec::new(),
        };
        let event = |time_nano| EventRef {
            action: "pause".to_owned(),
            time_nano,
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
