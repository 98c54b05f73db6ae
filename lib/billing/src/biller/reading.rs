//! Reads the recordings that a statement is computed from.

use super::Biller;
use crate::error::BillingError;
use crate::record::Record;
use crate::terms::Terms;
use billing_terms::Exclusion;
use e2l_reader::{Excluded, Gathered, Gatherer, Interval, Question, Source, actor_of};
use std::collections::BTreeSet;

/// Which events count.
pub(super) struct View {
    pub height: u64,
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
        let gatherer = self.gatherer(view.height, &view.excluded);
        let (mut read, memory) = (Vec::new(), self.verifier.memory());
        let mut asked: BTreeSet<(&str, String)> = BTreeSet::new();
        for terms in versions {
            self.check_recorder(terms)?;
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
                let gathered = gatherer.gather(question).await.map_err(BillingError::Source)?;
                memory
                    .charge(gathered.size())
                    .map_err(|error| BillingError::Source(error.into()))?;
                read.push(gathered);
            }
        }
        Ok(read)
    }
}
