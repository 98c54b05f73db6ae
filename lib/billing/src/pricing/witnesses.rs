//! Compares billed containers with the recordings of a tariff's witnesses (docs/spec/billing.md,
//! "Witnesses"). Nothing that a witness has recorded changes an amount.

use super::book::{ContainerUsage, UsageBook, VersionScope};
use super::corrections::RaisedPeriod;
use super::evidence::Recordings;
use super::last_reports::LastReports;
use super::statement::Pricing;
use crate::statement::{Contradiction, Statement};
use billing_terms::Bills;
use e2l_reader::rfc3339;
use e2l_usage::{Container, Gathered, Interval, Recorder, Uncertainty, Watch, decimal, merged};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Two collectors may differ by this much about a run's start or end, in nanoseconds.
const TOLERANCE: i64 = 1_000_000_000;

/// One witness's recording of the containers that one tariff version selects.
pub struct Witness {
    pub version: u32,
    pub gathered: Vec<Gathered>,
    pub collectors: Vec<(Recorder, Arc<Watch>)>,
}

/// The witnesses' recordings for all tariff versions of a statement.
#[derive(Default)]
pub struct Witnesses {
    pub(crate) each: Vec<Witness>,
    /// Whether the recordings reach back to the periods of the statement's corrections.
    pub(crate) covers_corrections: bool,
}

/// Billed run time of one container that no witness saw.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Unwitnessed {
    /// The container's id.
    pub container: String,
    /// The container's name.
    pub name: String,
    /// The start of the first such time, in RFC 3339.
    pub since: String,
    /// The end of the last such time, in RFC 3339.
    pub until: String,
    /// The sum of these times, in seconds, as a decimal number.
    pub seconds: String,
}

/// A billed container under one tariff version.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct BilledContainer {
    version: u32,
    id: String,
    host: Option<String>,
    name: String,
}

/// The run time that is billed under tariff versions with witnesses, ascending for each container.
#[derive(Default)]
pub struct BilledTime(BTreeMap<BilledContainer, Vec<Interval>>);

impl BilledTime {
    pub fn of(scopes: &[VersionScope<'_>], book: &UsageBook<'_>) -> Self {
        let mut all = Self::default();
        for &scope in scopes
            .iter()
            .filter(|scope| !scope.terms.tariff.witnesses.is_empty())
        {
            for usage in book.recorded_for(scope) {
                let billed = book.billed_by_any_line(usage, scope);
                let runs = billable_runs(usage, scope);
                let container = BilledContainer {
                    version: scope.terms.tariff.version,
                    id: usage.container.id.clone(),
                    host: usage.watch.host().name.clone(),
                    name: usage.container.name().to_owned(),
                };
                all.add(
                    container,
                    runs.iter().flat_map(|run| run.common_with(&billed)).collect(),
                );
            }
        }
        all
    }

    /// Adds the time that `now` has and `before` lacks.
    pub fn extend(&mut self, now: Self, before: &Self) {
        for (container, times) in now.0 {
            let known = before.0.get(&container).map_or(&[][..], Vec::as_slice);
            self.add(
                container,
                times.iter().flat_map(|time| time.without(known)).collect(),
            );
        }
    }

    fn add(&mut self, container: BilledContainer, mut times: Vec<Interval>) {
        if !times.is_empty() {
            times.extend(self.0.remove(&container).unwrap_or_default());
            self.0.insert(container, merged(times));
        }
    }
}

/// Returns a container's runs, without the parts that were recorded too late, or that are uncertain and not
/// billed.
fn billable_runs(usage: &ContainerUsage<'_>, scope: VersionScope<'_>) -> Vec<Interval> {
    let unbilled = usage
        .life
        .unknown
        .iter()
        .filter(|_| scope.terms.tariff.bills == Bills::Lowest);
    let unbilled = merged(unbilled.map(|unknown| unknown.time).collect());
    let runs = usage.life.runs.iter().enumerate().flat_map(|(number, run)| {
        let first = usage.first_record(number);
        let earliest = first.map_or(i64::MIN, |event| {
            event.block_time_nano.saturating_sub(scope.terms.late())
        });
        // A run without length, or one that is wholly uncertain, still costs its start and its minimum.
        let start = Interval::new(run.time.from, run.time.from.saturating_add(1));
        let parts = run.time.without(&unbilled).into_iter().chain([start]);
        parts.filter_map(move |part| part.common(Interval::new(earliest, i64::MAX)))
    });
    runs.collect()
}

/// A [`Witness`] with its recordings indexed by container id.
struct IndexedWitness<'a> {
    witness: &'a Witness,
    containers: BTreeMap<&'a str, Vec<(&'a Container, &'a Watch)>>,
}

impl<'a> IndexedWitness<'a> {
    fn of(witness: &'a Witness) -> Self {
        let mut containers = BTreeMap::<_, Vec<_>>::new();
        for recording in witness.gathered.iter().flat_map(Gathered::recordings) {
            containers
                .entry(recording.0.id.as_str())
                .or_default()
                .push(recording);
        }
        Self { witness, containers }
    }

    /// Returns the witness's recordings of the container with this id on this host.
    fn recordings(
        &self,
        id: &str,
        host: &Option<String>,
    ) -> impl Iterator<Item = &(&'a Container, &'a Watch)> {
        // A containerd id (`NAMESPACE/NAME`) is only a name, which other hosts may use too.
        let is_unique = !id.contains('/');
        let recordings = self.containers.get(id).into_iter().flatten();
        recordings.filter(move |(_, watch)| is_unique || watches_host(watch, host))
    }

    /// Compares a billed container with the witness's collectors that have recorded it, or else with those
    /// that watch its host. Returns each such collector with the times in which it contradicts the runs.
    fn against(&self, usage: &ContainerUsage<'_>) -> Vec<(&'a Recorder, Vec<Interval>)> {
        let host = &usage.watch.host().name;
        let mut found = Vec::from_iter(self.recordings(&usage.container.id, host).map(
            |&(container, watch)| {
                (
                    &container.recorder,
                    usage.life.contradicted(Some(&container.life(watch)), watch),
                )
            },
        ));
        if found.is_empty() {
            let watching = self
                .witness
                .collectors
                .iter()
                .filter(|(_, watch)| watches_host(watch, host));
            found
                .extend(watching.map(|(collector, watch)| (collector, usage.life.contradicted(None, watch))));
        }
        found
    }

    /// Returns the times in which the witness is certain that a container ran, widened by the tolerance.
    fn saw(&self, billed: &BilledContainer) -> Vec<Interval> {
        let each = self
            .recordings(&billed.id, &billed.host)
            .flat_map(|(container, watch)| {
                let life = container.life(watch);
                // A container that is gone before its inspection still has the times of its events.
                let doubtful = life
                    .unknown
                    .iter()
                    .filter(|unknown| unknown.why != Uncertainty::NotInspected);
                let doubtful = merged(doubtful.map(|unknown| unknown.time).collect());
                let starts = life
                    .runs
                    .iter()
                    .map(|run| Interval::new(run.time.from, run.time.from));
                let runs = life.runs.iter().flat_map(|run| run.time.without(&doubtful));
                Vec::from_iter(runs.chain(starts).chain(life.around_clock_steps()))
            });
        let widened = |time: Interval| {
            Interval::new(
                time.from.saturating_sub(TOLERANCE),
                time.to.saturating_add(TOLERANCE),
            )
        };
        each.map(widened).collect()
    }
}

fn watches_host(watch: &Watch, host: &Option<String>) -> bool {
    host.is_some() && watch.host().name == *host
}

fn seconds(times: &[Interval]) -> String {
    decimal(times.iter().map(|time| u128::from(time.length())).sum(), 9)
}

impl Witnesses {
    /// Returns the last report of each witness's collector that a statement waits for: those that have
    /// recorded a selected container, or that watch the host of one in `billed`.
    pub(crate) fn last_reports(&self, billed: &Recordings) -> BTreeMap<&Recorder, i64> {
        let watches = || billed.gathered.iter().flat_map(Gathered::watches);
        let hosts = BTreeSet::from_iter(watches().map(|(_, watch)| &watch.host().name));
        let billed_reports = LastReports::of(watches(), &billed.versions);
        let concerned = self.each.iter().flat_map(|witness| {
            let collectors = witness
                .collectors
                .iter()
                .map(|(collector, watch)| (collector, &**watch));
            let beside = collectors.filter(|(_, watch)| hosts.iter().any(|host| watches_host(watch, host)));
            witness.gathered.iter().flat_map(Gathered::watches).chain(beside)
        });
        let reports = concerned.filter_map(|(collector, watch)| Some((collector, watch.last_report()?)));
        reports
            .filter(|(_, last)| billed_reports.is_waited_for(*last))
            .collect()
    }
}

impl Pricing<'_> {
    /// Returns the collectors and the witnesses' collectors that must still report before `statement` can be
    /// issued at `now_nano` (nanoseconds since the Unix epoch), as `ACTOR/NAME`.
    pub fn awaited(&self, statement: &Statement, now_nano: i64) -> Vec<String> {
        let reports = self
            .evidence
            .witnesses
            .last_reports(&self.evidence.recordings)
            .into_iter();
        let behind = reports
            .filter(|(_, last)| *last < self.evidence.parameters.time.to && !statement.is_overdue(now_nano));
        let collectors = statement.awaited_at(now_nano).map(str::to_owned);
        collectors
            .chain(behind.map(|(collector, _)| collector.to_string()))
            .collect()
    }

    /// Finds where `witnesses` contradict the containers that the statement's lines bill, and those of its
    /// corrections if `witnesses` cover them.
    pub fn contradictions(&self, witnesses: &Witnesses) -> Vec<Contradiction> {
        let mut found: BTreeMap<_, Vec<Interval>> = BTreeMap::new();
        let raised = self.evidence.corrections.raised.iter();
        let corrected = Vec::from_iter(
            raised
                .filter(|_| witnesses.covers_corrections)
                .map(RaisedPeriod::book),
        );
        let periods = corrected
            .iter()
            .map(|(scopes, book)| (scopes, book))
            .chain([(&self.scopes, &self.book)]);
        for (scope, book) in periods.flat_map(|(scopes, book)| scopes.iter().map(move |scope| (*scope, book)))
        {
            let of_version = witnesses
                .each
                .iter()
                .filter(|one| one.version == scope.terms.tariff.version);
            for witness in of_version.map(IndexedWitness::of) {
                for usage in book.recorded_for(scope) {
                    let billed = book.billed_by_any_line(usage, scope);
                    for (collector, times) in witness.against(usage) {
                        let key = (
                            collector.to_string(),
                            usage.container.id.clone(),
                            usage.container.name().to_owned(),
                        );
                        let times = times.into_iter().flat_map(|time| time.common_with(&billed));
                        found.entry(key).or_default().extend(times);
                    }
                }
            }
        }
        let found = found.into_iter().filter(|(_, times)| !times.is_empty());
        let found = found.map(|((witness, container, name), times)| Contradiction {
            witness,
            container,
            name,
            seconds: seconds(&merged(times)),
        });
        found.collect()
    }

    /// Finds the run time that the statement bills under a tariff version with witnesses, and that none of
    /// them has recorded. Corrections count if `witnesses` cover them.
    pub fn unwitnessed(&self, witnesses: &Witnesses) -> Vec<Unwitnessed> {
        let of_corrections = self
            .evidence
            .corrections
            .added
            .0
            .iter()
            .filter(|_| witnesses.covers_corrections);
        let witnesses = Vec::from_iter(witnesses.each.iter().map(IndexedWitness::of));
        let of_lines = BilledTime::of(&self.scopes, &self.book);
        let mut unseen: BTreeMap<_, Vec<Interval>> = BTreeMap::new();
        for (container, times) in of_lines.0.iter().chain(of_corrections) {
            let of_version = witnesses
                .iter()
                .filter(|one| one.witness.version == container.version);
            let seen = merged(of_version.flat_map(|witness| witness.saw(container)).collect());
            let times = times.iter().flat_map(|time| time.without(&seen));
            unseen
                .entry((&container.id, &container.name))
                .or_default()
                .extend(times);
        }
        let each = unseen.into_iter().filter_map(|((id, name), times)| {
            let times = merged(times);
            Some(Unwitnessed {
                container: id.clone(),
                name: name.clone(),
                since: rfc3339(times.first()?.from),
                until: rfc3339(times.last()?.to),
                seconds: seconds(&times),
            })
        });
        each.collect()
    }
}
