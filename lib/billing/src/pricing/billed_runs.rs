//! Accounts for all recorded run time: which statements bill it, or why none does.

use super::book::{ContainerUsage, VersionScope, scopes};
use super::coverage::Coverage;
use super::evidence::Recordings;
use super::lines::limits::{Lack, lacks};
use crate::money::whole;
use crate::tariff::measure::Span;
use crate::tariff::record::TariffName;
use crate::tariff::terms::PricedLine;
use billing_terms::{Bills, Exclusion};
use e2l_usage::{Container, Identity, Interval, Life, Uncertainty, Watch, merged};
use num_bigint::BigInt;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The reason why no statement bills some run time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unbilled {
    /// No agreed tariff selects the container at that time.
    NoTariff,
    /// A tariff would select it by a label that equals its image's.
    ImageLabel,
    /// It was recorded more than `late_days` afterwards, or after its statement's period had closed.
    Late,
    /// Both sides have excluded its events.
    Excluded,
    /// Its collector cannot confirm that the run went on.
    Unconfirmed,
    /// The record leaves it open whether the container ran, or was paused for free, as in a gap.
    Uncertain,
    /// The tariff bills only CPU or memory, and the container's limits are unknown.
    UnknownLimits,
    /// It is the last second of a run whose exact end could not be read.
    Inexact,
}

/// The fate of some run time.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// An issued statement of one tariff bills it, or a correction of that statement.
    Billed,
    /// The next statement of one tariff will bill it.
    Due,
    /// Several tariffs bill it.
    BilledTwice(BTreeSet<TariffName>),
    /// No statement bills it, although the named tariffs select it.
    Unbilled(Unbilled, BTreeSet<TariffName>),
}

/// One container's time under one statement, issued or not. All intervals ascend.
struct Times {
    tariff: TariffName,
    is_issued: bool,
    billed: Vec<Interval>,
    /// The time that some line counts as nothing, for want of limits.
    without_limits: Vec<Interval>,
    /// The time that some line counts as nothing, because the container may have been paused.
    maybe_paused: Vec<Interval>,
    /// The runs that the statement knows of.
    runs: Vec<Interval>,
}

/// The run time that the statements of some tariffs bill, and that their next statements will.
#[derive(Default)]
pub struct BilledRuns {
    containers: BTreeMap<Identity, Vec<Times>>,
    exclusions: BTreeMap<TariffName, BTreeSet<Exclusion>>,
}

fn contains(times: &[Interval], time: Interval) -> bool {
    time.common_with(times).next().is_some()
}

/// Splits a span into the time that a line bills, and the times that it counts as nothing: for want of limits, and
/// because the container may have been paused.
fn split(
    usage: &ContainerUsage<'_>,
    scope: VersionScope<'_>,
    line: &PricedLine,
    span: Span,
) -> [Vec<Interval>; 3] {
    let lacks = lacks(usage, scope, line, span).into_iter();
    let unknown = Vec::from_iter(lacks.filter_map(|(time, lack)| (lack == Lack::Unknown).then_some(time)));
    let mut maybe_paused = Vec::new();
    if line.measure.paused == whole(0) && scope.terms.tariff.bills == Bills::Lowest {
        let parts = line
            .measure
            .amounts(&usage.life, usage.watch, vec![span])
            .into_iter();
        let doubtful = parts.filter(|(_, [least, most])| *least == BigInt::ZERO && least < most);
        maybe_paused.extend(doubtful.map(|(part, _)| part.time));
    }
    let billed = span.time.without(&merged([&unknown[..], &maybe_paused].concat()));
    [billed, unknown, maybe_paused]
}

impl BilledRuns {
    /// Notes the exclusions that are in force for a tariff.
    pub(crate) fn exclude(&mut self, tariff: &TariffName, exclusions: BTreeSet<Exclusion>) {
        self.exclusions.insert(tariff.clone(), exclusions);
    }

    /// Adds what one statement bills within `time`, given its `recordings`.
    pub(crate) fn add(
        &mut self,
        tariff: &TariffName,
        recordings: &Recordings,
        time: Interval,
        is_issued: bool,
    ) {
        let book = recordings.book();
        for scope in scopes(&recordings.versions, time) {
            for usage in book.recorded_for(scope) {
                let mut lists: [Vec<Interval>; 3] = Default::default();
                for line in &scope.terms.lines {
                    let selected = book.billed(usage, scope, line).into_iter();
                    let spans = selected.flat_map(|time| usage.spans(VersionScope { time, ..scope }, line));
                    for span in spans.filter(|span| span.is_billed(scope.terms.tariff.bills)) {
                        for (list, times) in lists.iter_mut().zip(split(usage, scope, line, span)) {
                            list.extend(times);
                        }
                    }
                }
                let [billed, without_limits, maybe_paused] = lists.map(merged);
                let runs = usage
                    .life
                    .runs
                    .iter()
                    .filter_map(|run| run.time.common(scope.time));
                self.containers
                    .entry(usage.container.identity())
                    .or_default()
                    .push(Times {
                        tariff: tariff.clone(),
                        is_issued,
                        billed,
                        without_limits,
                        maybe_paused,
                        runs: merged(runs.collect()),
                    });
            }
        }
    }

    /// Splits the time within `period` in which a container ran, or may have run, by its fate. The values are
    /// nanoseconds. `coverage` has the same tariffs.
    pub fn fates(
        &self,
        coverage: &Coverage,
        (container, watch): (&Container, &Watch),
        life: &Life,
        period: Interval,
    ) -> BTreeMap<Fate, u64> {
        let statements = self
            .containers
            .get(&container.identity())
            .map_or(&[][..], Vec::as_slice);
        let doubts = |is_meant: fn(&Uncertainty) -> bool| {
            let meant = life.unknown.iter().filter(|unknown| is_meant(&unknown.why));
            merged(meant.map(|unknown| unknown.time).collect())
        };
        let doubts = [
            (
                Unbilled::Unconfirmed,
                doubts(|why| *why == Uncertainty::Unconfirmed),
            ),
            (
                Unbilled::Uncertain,
                doubts(|why| *why != Uncertainty::NotInspected),
            ),
            (Unbilled::Inexact, doubts(|why| *why == Uncertainty::NotInspected)),
        ];
        let runs = life.runs.iter().map(|run| run.time);
        let ran = merged(runs.chain(doubts[1].1.iter().copied()).collect());
        let trusted = container.with_doubtful_labels();
        let [selecting, doubtful] = [Some(container), trusted.as_ref()].map(|container| {
            let tariffs = container
                .into_iter()
                .flat_map(|one| coverage.billing(one, watch, period));
            Vec::from_iter(tariffs.filter(|(_, times)| !times.is_empty()))
        });
        let of_statements = statements
            .iter()
            .flat_map(|one| [&one.billed, &one.without_limits, &one.maybe_paused, &one.runs]);
        let others = selecting
            .iter()
            .chain(&doubtful)
            .map(|(_, times)| times)
            .chain(doubts.iter().map(|(_, times)| times));
        let edges = of_statements
            .chain(others)
            .chain([&ran])
            .flatten()
            .flat_map(|time| [time.from, time.to]);
        let mut fates = BTreeMap::new();
        for time in period
            .cut_at(edges)
            .into_iter()
            .filter(|time| contains(&ran, *time))
        {
            let billing = Vec::from_iter(statements.iter().filter(|one| contains(&one.billed, time)));
            let tariffs = BTreeSet::from_iter(billing.iter().map(|one| &one.tariff));
            let fate = match tariffs.len() {
                1 if billing.iter().any(|one| one.is_issued) => Fate::Billed,
                1 => Fate::Due,
                2.. => Fate::BilledTwice(tariffs.into_iter().cloned().collect()),
                0 => {
                    let [mut tariffs, mut by_image] = [&selecting, &doubtful].map(|all| {
                        let tariffs = all.iter().filter(|(_, times)| contains(times, time));
                        BTreeSet::from_iter(tariffs.map(|(name, _)| (*name).clone()))
                    });
                    let is_in = |list: fn(&Times) -> &[Interval]| {
                        statements.iter().any(|one| contains(list(one), time))
                    };
                    let why = match doubts.iter().find(|(_, times)| contains(times, time)) {
                        _ if tariffs.is_empty() && by_image.is_empty() => Unbilled::NoTariff,
                        _ if tariffs.is_empty() => {
                            tariffs.append(&mut by_image);
                            Unbilled::ImageLabel
                        }
                        Some((why, _)) => *why,
                        None if is_in(|one| &one.without_limits) => Unbilled::UnknownLimits,
                        None if is_in(|one| &one.maybe_paused) => Unbilled::Uncertain,
                        None if !is_in(|one| &one.runs) && self.is_excluded(&tariffs, container) => {
                            Unbilled::Excluded
                        }
                        None => Unbilled::Late,
                    };
                    Fate::Unbilled(why, tariffs)
                }
            };
            *fates.entry(fate).or_default() += time.length();
        }
        fates
    }

    /// Returns whether one of `tariffs` has an exclusion that may cover events of a container.
    fn is_excluded(&self, tariffs: &BTreeSet<TariffName>, container: &Container) -> bool {
        let mut exclusions = tariffs
            .iter()
            .filter_map(|name| self.exclusions.get(name))
            .flatten();
        exclusions.any(|one| container.recorder.is(&one.recorded_by) && one.last >= container.begun().0)
    }
}
