//! Reads the messages about a tariff, and the container events that a statement is computed from.

use super::Biller;
use crate::CHAINCODE;
use crate::error::BillingError;
use crate::tariff::record::Record;
use crate::tariff::terms::Terms;
use billing_terms::{Exchange, Exclusion, logs};
use e2l_ledger::StateKey;
use e2l_reader::{Source, actor_of};
use e2l_usage::{Excluded, Filter, Gathered, Gatherer, Interval, Question};
use std::collections::BTreeSet;

/// The part of the ledger that a computation reads: up to a height, and without excluded events.
pub(super) struct LedgerView {
    pub height: u64,
    pub excluded: BTreeSet<Exclusion>,
    /// Only containers that may have run at or after this time are read. In nanoseconds since the Unix epoch.
    pub since_nano: i64,
    /// Blocks after this time are ignored. In nanoseconds since the Unix epoch.
    pub closed_nano: i64,
}

impl LedgerView {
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
pub(super) fn excluded_events(exclusion: &Exclusion) -> Excluded {
    Excluded {
        recorded_by: exclusion.recorded_by.clone(),
        heights: exclusion.first..=exclusion.last,
    }
}

impl<'a, S: Source> Biller<'a, S> {
    pub(super) fn gatherer(&self, view: &LedgerView) -> Gatherer<'a, S> {
        Gatherer::new(self.verifier, self.events, None, &|_, _, _| {})
            .up_to(view.height)
            .closed_at(view.closed_nano)
            .excluding(view.excluded.iter().map(excluded_events).collect())
    }

    /// Reads the events of the customer's containers. Returns one result for each distinct selector in the
    /// tariff's `versions`.
    pub(super) async fn read(
        &self,
        versions: &[Terms],
        view: &LedgerView,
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

    /// Reads the containers that may have run at or after `since_nano`, once for each selector. Each selector
    /// pairs the actor or collector whose events are read with a filter on containers.
    pub(super) async fn gather(
        &self,
        selectors: Vec<(&str, &Filter)>,
        since_nano: i64,
        view: &LedgerView,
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

impl<S: Source> Biller<'_, S> {
    /// Reads and verifies all messages about the tariff.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or the tariff does not exist.
    pub async fn record(&self) -> Result<Record, BillingError<S::Error>> {
        let log = logs::exchange(&self.name.issuer, &self.name.name);
        let read = self.verifier.cached_log(CHAINCODE, &log, self.shelf);
        let read = read.await.map_err(BillingError::Source)?;
        let height = read.block.header.height;
        let record = Record::of(self.name.clone(), &read.entries, height);
        match record.said.is_empty() {
            false => Ok(record),
            true => Err(BillingError::tariff(
                format!("there is no tariff {}, as of height {height}", self.name),
                "`e2l tariff list` shows the tariffs",
            )),
        }
    }

    /// Reads the billing contract's short summary of the tariff; `None` if there is none. Do not rely on the
    /// summary for agreements: only the [record](Self::record) proves who has agreed.
    ///
    /// Code that lists many tariffs should read the summary before the record, because issuer and customer
    /// can each pad their messages to 16 MiB.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn summary(&self) -> Result<Option<Exchange>, S::Error> {
        let json = self
            .value(&logs::exchange(&self.name.issuer, &self.name.name))
            .await?;
        Ok(json.and_then(|json| serde_json::from_slice(&json).ok()))
    }

    /// Returns the size in bytes of an actor's messages about the tariff, as the contract counts it
    /// (docs/spec/billing.md, "Logs").
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn message_bytes_of(&self, actor: &str) -> Result<u32, S::Error> {
        let count = self
            .value(format!("said/{}/{actor}", self.name).as_bytes())
            .await?;
        Ok(count
            .and_then(|count| count.try_into().ok())
            .map_or(0, u32::from_be_bytes))
    }

    async fn value(&self, key: &[u8]) -> Result<Option<Vec<u8>>, S::Error> {
        Ok(self
            .verifier
            .state_value(&StateKey::value(CHAINCODE, key))
            .await?
            .0)
    }
}
