//! Recomputes issued statements, and checks the height that the issuer has chosen.

use super::reading::LedgerView;
use super::{BilledPeriod, Biller, Draft, Until};
use crate::error::BillingError;
use crate::money::parse;
use crate::statement::Statement;
use crate::tariff::record::Record;
use e2l_reader::{Source, rfc3339};
use e2l_usage::Recorder;

impl<S: Source> Biller<'_, S> {
    /// Recomputes an issued statement from the ledger. If the issuer was honest, the result equals the issued
    /// statement.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, the statement does not exist, or the issuer has chosen an old
    /// height to its own advantage.
    pub async fn again(&self, record: &Record, number: u32) -> Result<Statement, BillingError<S::Error>> {
        let (billed, extras) = self.as_issued(record, number)?;
        let statement = self.statement(record, number, billed, extras).await?;
        // An accepted statement cannot be cancelled, so its height is no longer checked.
        let newest = record
            .issued(number)
            .filter(|_| !record.is_accepted(number))
            .map(|(_, said)| said.height.saturating_sub(1));
        let Some(height) = newest.filter(|newest| *newest > billed.height) else {
            return Ok(statement);
        };
        // An issuer may stop waiting for a collector that has gone silent. But the issuer must not fake that
        // silence by choosing a height below the collector's latest reports.
        if record.unawaited_collector(&statement).is_none()
            && self.has_reported_since(record, &statement, height).await?
        {
            return Err(BillingError::Invalid(format!(
                "statement {number} leaves out what collectors had reported before it was issued"
            )));
        }
        // If newer blocks lower the total, the issuer must not hide that by choosing an old height. A later
        // statement would correct the amount, but might never be issued.
        let newer = self
            .statement(record, number, BilledPeriod { height, ..billed }, extras)
            .await?;
        if parse(&statement.total) > parse(&newer.total) {
            let (total, currency) = (&statement.total, &statement.currency);
            return Err(BillingError::Invalid(format!(
                "statement {number} leaves out events or exclusions that were recorded before it was issued: it has {total} {currency} instead of {} {currency}",
                newer.total
            )));
        }
        Ok(statement)
    }

    /// Returns whether any collector that the statement was still waiting for has sent a newer report by
    /// `height`.
    async fn has_reported_since(
        &self,
        record: &Record,
        statement: &Statement,
        height: u64,
    ) -> Result<bool, BillingError<S::Error>> {
        let gatherer = self.gatherer(&LedgerView {
            height,
            ..LedgerView::new(record, statement.height, 0)
        });
        for awaited in statement.reporting.iter().filter(|one| one.is_awaited) {
            let (actor, name) = awaited.collector.split_once('/').unwrap_or_default();
            let last = gatherer.last_report(Recorder {
                actor: actor.to_owned(),
                name: name.to_owned(),
            });
            if last.await.map_err(BillingError::Source)?.map(rfc3339) != awaited.until {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Computes the statement that `shown` should equal. If a statement with `shown`'s number was issued,
    /// recomputes that one. Otherwise computes a draft with `shown`'s end, height and extras.
    ///
    /// # Errors
    /// As for [`again`](Self::again).
    pub async fn check(
        &self,
        record: &Record,
        shown: &Statement,
    ) -> Result<Statement, BillingError<S::Error>> {
        if record.issued(shown.number).is_some() {
            return self.again(record, shown.number).await;
        }
        let time = shown.time();
        let time = time.ok_or_else(|| BillingError::no_period(shown.number))?;
        let draft = Draft {
            until: Until::Moment(time.to),
            height: shown.height,
            extras: shown.extras.clone(),
        };
        self.draft(record, &draft).await
    }
}
