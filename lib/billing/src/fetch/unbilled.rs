//! Reads what an issuer needs in order to see the usage that its statements leave out.

use super::Fetcher;
use super::containers::LedgerView;
use super::statement::{begin, closing};
use crate::error::BillingError;
use crate::pricing::billed_runs::BilledRuns;
use crate::pricing::evidence::{Evidence, Recordings};
use crate::tariff::record::Record;
use e2l_reader::Source;
use e2l_usage::Interval;
use std::collections::BTreeSet;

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
        let heard = if evidence.has_given_up_runs { from } else { 0 };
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
        let view = |since| LedgerView::new(record, record.height, since);
        billed.exclude(&self.name, record.exclusions_at(record.height));
        for number in record.valid_before(u32::MAX) {
            let versions = self.versions(record, number)?;
            let issued = self.as_issued(record, number, &versions)?;
            let Some((time, issued)) = issued.and_then(|issued| Some((issued.time.common(period)?, issued)))
            else {
                continue;
            };
            let view = LedgerView {
                rules: issued.rules,
                closed_nano: closing(record, &issued, &versions).unwrap_or(i64::MAX),
                ..view(issued.time.from)
            };
            billed.add(&self.name, &self.read(versions, &view).await?, time, true);
        }
        let versions = self.versions(record, u32::MAX)?;
        let since = begin(record, u32::MAX, &versions).unwrap_or(i64::MAX);
        if let Some(time) = Interval::new(since, i64::MAX).common(period) {
            billed.add(
                &self.name,
                &self.read(versions, &view(time.from)).await?,
                time,
                false,
            );
        }
        Ok(())
    }
}
