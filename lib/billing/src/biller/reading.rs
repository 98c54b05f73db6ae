//! Reads the recordings that a statement is computed from.

use super::Biller;
use crate::error::BillingError;
use crate::record::Record;
use crate::terms::Terms;
use billing_terms::Exclusion;
use e2l_reader::{Source, actor_of};
use e2l_usage::{Excluded, Filter, Gathered, Gatherer, Interval, Question};
use std::collections::BTreeSet;

/// The part of the ledger that a computation reads: up to a height, and without excluded events.
pub(super) struct View {
    pub height: u64,
    pub excluded: BTreeSet<Exclusion>,
    /// Only containers that may have run at or after this time are read. In nanoseconds since the Unix epoch.
    pub since_nano: i64,
    /// Blocks after this time are ignored. In nanoseconds since the Unix epoch.
    pub closed_nano: i64,
}

impl View {
    /// Returns the view of the ledger at `height`, with the exclusions that were in force there.
    pub fn new(record: &Record, height: u64, since_nano: i64) -> Self {
        Self {
            height,
            excluded: record.exclusions_at(height),
            since_nano,
            closed_nano: i64::MAX,
        }
    }
}

/// Converts the billing contract's exclusion to the type that [`Gatherer`] takes.
pub(super) fn events_of(exclusion: &Exclusion) -> Excluded {
    Excluded {
        recorded_by: exclusion.recorded_by.clone(),
        heights: exclusion.first..=exclusion.last,
    }
}

impl<'a, S: Source> Biller<'a, S> {
    pub(super) fn gatherer(&self, view: &View) -> Gatherer<'a, S> {
        Gatherer::new(self.verifier, self.events, None, &|_, _, _| {})
            .up_to(view.height)
            .closed_at(view.closed_nano)
            .excluding(view.excluded.iter().map(events_of).collect())
    }

    /// Reads the recordings of the customer's containers, once for each distinct selector of the versions.
    pub(super) async fn read(
        &self,
        versions: &[Terms],
        view: &View,
    ) -> Result<Vec<Gathered>, BillingError<S::Error>> {
        let (mut selectors, mut since) = (Vec::new(), view.since_nano);
        for terms in versions {
            self.check_recorder(terms)?;
            since = since.min(terms.reaches_back_to(view.since_nano));
            for filter in &terms.containers {
                let selector = (actor_of(&terms.tariff.recorded_by), filter);
                selectors.extend((!selectors.contains(&selector)).then_some(selector));
            }
        }
        self.gather(selectors, since, view).await
    }

    /// Reads the containers that may have run at or after `since_nano`, once for each selector. A selector is
    /// a pair of `recorded_by` and a filter.
    pub(super) async fn gather(
        &self,
        selectors: Vec<(&str, &Filter)>,
        since_nano: i64,
        view: &View,
    ) -> Result<Vec<Gathered>, BillingError<S::Error>> {
        let (gatherer, memory, mut read) = (self.gatherer(view), self.verifier.memory(), Vec::new());
        for (recorded_by, filter) in selectors {
            let question = Question {
                period: Interval::new(since_nano, i64::MAX),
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
        Ok(read)
    }
}
