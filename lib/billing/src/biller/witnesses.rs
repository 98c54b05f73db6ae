//! Compares billed containers with the recordings of a tariff's witnesses. A contradiction is only reported:
//! it changes no amount.

use super::Biller;
use super::reading::LedgerView;
use crate::error::BillingError;
use crate::pricing::book::{ContainerUsage, UsageBook, VersionScope, scopes};
use crate::statement::{Contradiction, Statement};
use crate::tariff::record::Record;
use e2l_reader::Source;
use e2l_usage::{Container, Gathered, Interval, Recorder, Watch, decimal, merged};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The containers and collectors of one witness.
struct WitnessRecordings<'a> {
    /// The tariff's containers as the witness has recorded them, by container id.
    containers: BTreeMap<&'a str, Vec<(&'a Container, &'a Watch)>>,
    collectors: Vec<(Recorder, Arc<Watch>)>,
}

impl WitnessRecordings<'_> {
    /// Compares a billed container with the witness's collectors that have recorded it, or else with those
    /// that watch its host. Returns each such collector with the times in which it contradicts the billed
    /// runs.
    fn against(&self, usage: &ContainerUsage<'_>) -> Vec<(&Recorder, Vec<Interval>)> {
        let is_same_host =
            |watch: &Watch| watch.host().name.is_some() && watch.host().name == usage.watch.host().name;
        // A containerd id (`NAMESPACE/NAME`) is only a name, which other hosts may use too.
        let is_unique = !usage.container.id.contains('/');
        let recordings = self
            .containers
            .get(usage.container.id.as_str())
            .into_iter()
            .flatten();
        let recordings = recordings.filter(|(_, watch)| is_unique || is_same_host(watch));
        let mut found = Vec::from_iter(recordings.map(|(container, watch)| {
            (
                &container.recorder,
                usage.life.contradicted(Some(&container.life(watch)), watch),
            )
        }));
        if found.is_empty() {
            let watching = self.collectors.iter().filter(|(_, watch)| is_same_host(watch));
            found
                .extend(watching.map(|(collector, watch)| (collector, usage.life.contradicted(None, watch))));
        }
        found
    }
}

impl<S: Source> Biller<'_, S> {
    /// Returns where the witnesses contradict a statement. The witnesses' events are read up to `record`'s
    /// height, because a witness may have reported after the statement was computed.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, or this release cannot compute the tariff.
    pub async fn contradictions_now(
        &self,
        record: &Record,
        statement: &Statement,
    ) -> Result<Vec<Contradiction>, BillingError<S::Error>> {
        let versions = self.versions(record, statement.number)?;
        let Some(time) = statement
            .time()
            .filter(|_| versions.iter().any(|terms| !terms.tariff.witnesses.is_empty()))
        else {
            return Ok(Vec::new());
        };
        let read = self
            .read(&versions, &LedgerView::new(record, statement.height, time.from))
            .await?;
        let book = self.book(&versions, &read, statement.height);
        self.contradictions(
            &scopes(&versions, time),
            &book,
            &LedgerView::new(record, record.height, time.from),
        )
        .await
    }

    /// Finds where the witnesses' events in `view` contradict the containers that the tariff versions in
    /// `scopes` bill.
    pub(super) async fn contradictions(
        &self,
        scopes: &[VersionScope<'_>],
        book: &UsageBook<'_>,
        view: &LedgerView,
    ) -> Result<Vec<Contradiction>, BillingError<S::Error>> {
        let mut found: BTreeMap<_, Vec<Interval>> = BTreeMap::new();
        for scope in scopes {
            for witness in &scope.terms.tariff.witnesses {
                let selectors = scope
                    .terms
                    .containers
                    .iter()
                    .map(|filter| (witness.as_str(), filter));
                let read = self.gather(selectors.collect(), scope.time.from, view).await?;
                let collectors = self.gatherer(view).watches_of(witness).await;
                let mut recorded = WitnessRecordings {
                    containers: BTreeMap::new(),
                    collectors: collectors.map_err(BillingError::Source)?,
                };
                for recording in read.iter().flat_map(Gathered::recordings) {
                    recorded
                        .containers
                        .entry(&recording.0.id)
                        .or_default()
                        .push(recording);
                }
                for usage in book.recorded_for(*scope) {
                    let billed = merged(
                        scope
                            .terms
                            .lines
                            .iter()
                            .flat_map(|line| book.billed(usage, *scope, line))
                            .collect(),
                    );
                    for (collector, times) in recorded.against(usage) {
                        let key = (
                            collector.to_string(),
                            usage.container.id.clone(),
                            usage.container.name().to_owned(),
                        );
                        found
                            .entry(key)
                            .or_default()
                            .extend(times.into_iter().flat_map(|time| time.common_with(&billed)));
                    }
                }
            }
        }
        let found = found.into_iter().filter(|(_, times)| !times.is_empty());
        let found = found.map(|((witness, container, name), times)| {
            let nano = merged(times)
                .into_iter()
                .map(|time| u128::from(time.length()))
                .sum();
            Contradiction {
                witness,
                container,
                name,
                seconds: decimal(nano, 9),
            }
        });
        Ok(found.collect())
    }
}
