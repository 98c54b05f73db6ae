//! Finds which of an issuer's tariffs select a container, and when. Usage that two select is paid twice.

use super::book::scopes;
use crate::tariff::label_days::LabelDays;
use crate::tariff::record::{Record, TariffName, accepted_periods};
use crate::tariff::terms::Terms;
use billing_terms::Unit;
use e2l_ledger::proof::Anchor;
use e2l_usage::{Container, Filter, Interval, Watch, merged};
use std::collections::BTreeSet;

/// The agreed versions of several tariffs, for finding usage that is billed twice or not at all.
pub struct Coverage(Vec<CoveringTariff>);

struct CoveringTariff {
    name: TariffName,
    versions: Vec<Terms>,
    labels: LabelDays,
    /// The ascending intervals in which the tariff counts.
    periods: Vec<Interval>,
}

impl Coverage {
    /// Collects the agreed versions of these tariffs. A tariff that this release cannot compute covers
    /// nothing.
    pub fn of(records: &[Record], anchor: &Anchor) -> Self {
        Self::within(records, anchor, |_| vec![Interval::ALWAYS])
    }

    /// Like [`of`](Self::of), but each tariff covers only the periods of its accepted statements.
    pub fn of_accepted(records: &[Record], anchor: &Anchor) -> Self {
        Self::within(records, anchor, |record| accepted_periods(&record.exchange))
    }

    fn within(records: &[Record], anchor: &Anchor, periods: fn(&Record) -> Vec<Interval>) -> Self {
        let tariffs = records.iter().map(|record| {
            let versions = record.agreed(u32::MAX).unwrap_or_default();
            CoveringTariff {
                name: record.name.clone(),
                labels: LabelDays::of(&versions, anchor, u64::MAX),
                periods: periods(record),
                versions,
            }
        });
        Self(tariffs.collect())
    }

    /// Returns each tariff with the parts of `time` in which it selects a container, ascending.
    pub(crate) fn billing<'a>(
        &'a self,
        container: &'a Container,
        watch: &'a Watch,
        time: Interval,
    ) -> impl Iterator<Item = (&'a TariffName, Vec<Interval>)> {
        self.0.iter().map(
            move |CoveringTariff {
                      name,
                      versions,
                      labels,
                      periods,
                  }| {
                let mut billed = Vec::new();
                for scope in time.common_with(periods).flat_map(|time| scopes(versions, time)) {
                    let lines = scope.terms.lines.iter().filter(|line| {
                        line.rate.per != Unit::Month && container.recorder.is(&scope.terms.tariff.recorded_by)
                    });
                    let matches = |filter: &Filter| filter.times(container, watch);
                    billed
                        .extend(lines.flat_map(|line| labels.billed(scope.terms, line, scope.time, matches)));
                }
                (name, merged(billed))
            },
        )
    }

    /// Returns the tariffs that use one of the selectors of `terms` at some time after `terms` begins. Each
    /// tariff is paired with the shared selector.
    pub fn with_same_selector<'a>(&'a self, terms: &'a Terms) -> BTreeSet<(&'a TariffName, String)> {
        let mut same = BTreeSet::new();
        for CoveringTariff { name, versions, .. } in &self.0 {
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
