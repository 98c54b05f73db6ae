//! Reads the recordings that a statement is computed from.

use super::Biller;
use crate::error::BillingError;
use crate::record::Record;
use crate::terms::Terms;
use billing_terms::Exclusion;
use e2l_reader::{Budget, Excluded, Gathered, Gatherer, Interval, Question, Source, actor_of};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Which events count.
pub(super) struct View {
    height: u64,
    pub excluded: BTreeSet<Exclusion>,
}

impl View {
    /// The ledger as of a height, with the exclusions that were in force there.
    pub fn new(record: &Record, height: u64) -> Self {
        let excluded = record.exclusions_at(height);
        Self { height, excluded }
    }
}

/// An exclusion in the form that readers take.
pub(super) fn events_of(exclusion: &Exclusion) -> Excluded {
    Excluded {
        recorded_by: exclusion.recorded_by.clone(),
        heights: exclusion.first..=exclusion.last,
    }
}

impl<'a, S: Source> Biller<'a, S> {
    pub(super) fn gatherer(&self, height: u64, excluded: &BTreeSet<Exclusion>) -> Gatherer<'a, S> {
        Gatherer::new(self.verifier, self.events, None, &|_, _, _| {})
            .up_to(height)
            .excluding(excluded.iter().map(events_of).collect())
    }

    /// All that was recorded of the customer's containers up to a height, for each version's selectors.
    pub(super) async fn read(
        &self,
        versions: &[Terms],
        view: &View,
    ) -> Result<Vec<Gathered>, BillingError<S::Error>> {
        let gatherer = self
            .gatherer(view.height, &view.excluded)
            .within(Arc::new(Budget::new(self.budget.limit().clone())));
        let mut read: Vec<Gathered> = Vec::new();
        let mut asked: BTreeSet<(&str, String)> = BTreeSet::new();
        for terms in versions {
            self.can_bill_up_to(terms, view.height)?;
            let recorded_by = actor_of(&terms.tariff.recorded_by);
            for filter in &terms.containers {
                if !asked.insert((recorded_by, filter.to_string())) {
                    continue;
                }
                let question = Question {
                    // Lists have the containers of all times.
                    period: Interval::new(0, i64::MAX),
                    of: Some(filter),
                    recorded_by: Some(recorded_by),
                    sum_by: None,
                };
                read.push(gatherer.gather(question).await.map_err(BillingError::Source)?);
                let budget = gatherer.budget();
                // The gatherer's budget starts anew with each selector.
                let bytes = match budget.admits(recorded_by) {
                    true => budget.spent(recorded_by),
                    false => u64::MAX,
                };
                self.spend(recorded_by, bytes)?;
            }
        }
        Ok(read)
    }
}
