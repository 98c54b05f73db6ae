//! Reads what an issuer needs in order to see the usage that its statements leave out.

use super::Fetcher;
use super::containers::LedgerView;
use super::statement::{begin, closing};
use crate::error::BillingError;
use crate::pricing::billed_runs::BilledRuns;
use crate::pricing::evidence::{Evidence, Recordings};
use crate::tariff::record::Record;
use e2l_reader::Source;
use e2l_usage::{DAY, Interval, Route};
use std::collections::BTreeSet;

/// For how long statements mention the runs of a silent collector that an earlier one has given up, in nanoseconds.
const SILENT_FOR: i64 = 100 * DAY;

impl<S: Source> Fetcher<'_, S> {
    /// Reads a statement's containers together with the *quiet* ones: those that the lists no longer have for its
    /// period, because their collector has been unable to confirm them for so long. `None` if there can be none.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn with_quiet(
        &self,
        record: &Record,
        evidence: &Evidence,
    ) -> Result<Option<Recordings>, BillingError<S::Error>> {
        let Recordings {
            versions, gathered, ..
        } = &evidence.recordings;
        if gathered.iter().all(|one| one.is_listed) {
            return Ok(None);
        }
        let from = evidence.parameters.time.from;
        let heard = if evidence.has_given_up_runs {
            from.saturating_sub(SILENT_FOR)
        } else {
            0
        };
        let mut view = LedgerView::new(record, evidence.parameters.height, from);
        let gatherer = self.gatherer(&view);
        for recorded_by in BTreeSet::from_iter(versions.iter().map(|terms| terms.tariff.recorded_by.as_str()))
        {
            let confirmed = gatherer.confirmed_until(Some(recorded_by), heard).await;
            view.since_nano = confirmed
                .map_err(BillingError::Source)?
                .into_iter()
                .fold(view.since_nano, i64::min);
        }
        match view.since_nano < from {
            true => self.read(versions.clone(), &view).await.map(Some),
            false => Ok(None),
        }
    }

    /// Returns the names of the containers that ran in a statement's period, and that are in no owner's log that it has
    /// read, because their project label is doubtful.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn doubtful_labels(
        &self,
        evidence: &Evidence,
    ) -> Result<BTreeSet<String>, BillingError<S::Error>> {
        let (recordings, parameters) = (&evidence.recordings, &evidence.parameters);
        if recordings.gathered.iter().all(|one| one.private_since.is_none()) {
            return Ok(BTreeSet::new());
        }
        let view = LedgerView {
            rules: parameters.rules,
            height: parameters.height,
            excluded: evidence.excluded.clone(),
            since_nano: parameters.time.from,
            closed_nano: i64::MAX,
            listed_nano: i64::MAX,
            route: Some(Route::Doubtful),
            foreign: evidence.account.as_ref().map(|_| Default::default()),
            required: Default::default(),
        };
        let doubtful = self.read(recordings.versions.clone(), &view).await?;
        Ok(doubtful.with_doubtful_labels(parameters.time))
    }

    /// Adds to `billed` what the tariff's statements and their corrections bill within `period`, and what its next
    /// statement would bill as of `record`'s height.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, or this release cannot compute the tariff or one of its statements.
    pub async fn add_billed_runs(
        &self,
        record: &Record,
        period: Interval,
        billed: &mut BilledRuns,
    ) -> Result<(), BillingError<S::Error>> {
        billed.exclude(&self.name, record.exclusions_at(record.height));
        let Some((last, message)) = record
            .before(u32::MAX)
            .and_then(|last| record.issued(last.number))
        else {
            return self.add_next(record, period, billed).await;
        };
        for number in record.valid_before(u32::MAX) {
            let versions = self.versions(record, number)?;
            let issued = self.as_issued(record, number, &versions)?;
            let Some((time, issued)) = issued.and_then(|issued| Some((issued.time.common(period)?, issued)))
            else {
                continue;
            };
            let closed_nano = closing(record, &issued, &versions).unwrap_or(i64::MAX);
            let has_other_exclusions =
                record.exclusions_at(last.height) != record.exclusions_at(record.height);
            // What was recorded since the last statement is billed only by the next one's corrections.
            let next =
                (has_other_exclusions || closed_nano > message.time_nano).then_some((record.height, false));
            for (height, is_issued) in [(last.height, true)].into_iter().chain(next) {
                let view = LedgerView {
                    rules: issued.rules,
                    closed_nano,
                    ..LedgerView::new(record, height, issued.time.from)
                };
                billed.add(
                    &self.name,
                    &self.read(versions.clone(), &view).await?,
                    time,
                    is_issued,
                );
            }
        }
        self.add_next(record, period, billed).await
    }

    /// Adds what the lines of the next statement would bill within `period`.
    async fn add_next(
        &self,
        record: &Record,
        period: Interval,
        billed: &mut BilledRuns,
    ) -> Result<(), BillingError<S::Error>> {
        let versions = self.versions(record, u32::MAX)?;
        let since = begin(record, u32::MAX, &versions).unwrap_or(i64::MAX);
        if let Some(time) = Interval::new(since, i64::MAX).common(period) {
            billed.add(
                &self.name,
                &self
                    .read(versions, &LedgerView::new(record, record.height, time.from))
                    .await?,
                time,
                false,
            );
        }
        Ok(())
    }
}
