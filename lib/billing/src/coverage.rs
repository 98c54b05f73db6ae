//! Which of an issuer's tariffs bill a container, and when. Usage that none covers is unpaid; usage that two cover is paid twice.

use crate::book::scopes;
use crate::record::{Record, TariffName};
use crate::selection::LabelDays;
use crate::terms::Terms;
use billing_terms::Unit;
use e2l_ledger::proof::Anchor;
use e2l_usage::{Container, Interval, Life, Watch, merged};
use std::collections::{BTreeMap, BTreeSet};

/// The agreed versions of some tariffs.
pub struct Coverage(Vec<(TariffName, Vec<Terms>, LabelDays)>);

impl Coverage {
    /// Of these tariffs. One that this release cannot compute with covers nothing.
    pub fn of(records: &[Record], anchor: &Anchor) -> Self {
        let tariffs = records.iter().map(|record| {
            let versions = record.agreed(u32::MAX).unwrap_or_default();
            let labels = LabelDays::of(&versions, anchor, u64::MAX);
            (record.name.clone(), versions, labels)
        });
        Self(tariffs.collect())
    }

    /// The tariffs that bill a container within a time, each with the parts of that time, ascending.
    pub(crate) fn billing<'a>(
        &'a self,
        container: &'a Container,
        watch: &'a Watch,
        time: Interval,
    ) -> impl Iterator<Item = (&'a TariffName, Vec<Interval>)> {
        self.0.iter().map(move |(name, versions, labels)| {
            let mut billed = Vec::new();
            for scope in scopes(versions, time) {
                let lines = scope.terms.lines.iter().filter(|line| {
                    line.rate.per != Unit::Month && container.recorder.is(&scope.terms.tariff.recorded_by)
                });
                let holds = |filter: &e2l_usage::Filter| filter.holds(container, watch);
                billed.extend(lines.flat_map(|line| labels.billed(scope.terms, line, scope.time, holds)));
            }
            (name, merged(billed))
        })
    }

    /// A container's run time within a period, in nanoseconds, by the tariffs that bill it. The empty set has the time that none bills.
    pub fn run_time(
        &self,
        (container, watch): (&Container, &Watch),
        life: &Life,
        period: Interval,
    ) -> BTreeMap<BTreeSet<TariffName>, u64> {
        let billing = Vec::from_iter(self.billing(container, watch, period));
        let bounds = billing
            .iter()
            .flat_map(|(_, times)| times)
            .flat_map(|time| [time.from, time.to]);
        let bounds = BTreeSet::from_iter(bounds.chain([period.from, period.to]));
        let mut run_time = BTreeMap::new();
        for (from, to) in bounds.iter().zip(bounds.iter().skip(1)) {
            let runs = life
                .runs
                .iter()
                .filter_map(|run| run.time.common(Interval::new(*from, *to)));
            if let length @ 1.. = runs.map(Interval::length).sum::<u64>() {
                let tariffs = billing
                    .iter()
                    .filter(|(_, times)| times.iter().any(|time| time.contains(*from)));
                *run_time
                    .entry(tariffs.map(|(name, _)| (*name).clone()).collect())
                    .or_default() += length;
            }
        }
        run_time
    }

    /// The tariffs that have one of these terms' selectors too, at some time from its first day on. Each comes with that selector.
    pub fn with_same_selector<'a>(&'a self, terms: &'a Terms) -> BTreeSet<(&'a TariffName, String)> {
        let mut same = BTreeSet::new();
        for (name, versions, _) in &self.0 {
            for scope in scopes(versions, Interval::new(terms.from, i64::MAX)) {
                let both = terms
                    .containers
                    .iter()
                    .filter(|filter| scope.terms.containers.contains(filter));
                same.extend(both.map(|filter| (name, filter.to_string())));
            }
        }
        same
    }
}
