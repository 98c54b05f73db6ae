//! Checks the height that an issuer has chosen for a statement.

use super::{Billed, Biller, Draft, Until};
use crate::error::BillingError;
use crate::money::parse;
use crate::record::Record;
use crate::statement::Statement;
use e2l_reader::{Recorder, Source, rfc3339};

impl<S: Source> Biller<'_, S> {
    /// Computes a statement that was issued again from the ledger. If its issuer was honest, the result is the same.
    ///
    /// # Errors
    /// As for [`record`](Self::record); there is no such statement; it treats a collector as silent that had reported more.
    pub async fn again(&self, record: &Record, number: u32) -> Result<Statement, BillingError<S::Error>> {
        let (billed, extras) = self.as_issued(record, number)?;
        let statement = self.statement(record, number, billed, extras).await?;
        // An issuer may give up waiting for a silent collector. It may not make one look silent by choosing an old height.
        if let Some((_, said)) = record.issued(number)
            && !record.is_accepted(number)
            && record.not_waited_for(&statement).is_none()
            && self.has_reported_since(&statement, said.height).await?
        {
            return Err(BillingError::Invalid(format!(
                "statement {number} leaves out what collectors had reported before it was issued"
            )));
        }
        Ok(statement)
    }

    /// Checks that the issuer has not left out a credit by choosing an old height. A later statement would bring it, but may never come.
    ///
    /// # Errors
    /// As for [`record`](Self::record); the total would have been lower when it was issued.
    pub async fn check_height(
        &self,
        record: &Record,
        statement: &Statement,
    ) -> Result<(), BillingError<S::Error>> {
        let Statement {
            number,
            total,
            currency,
            ..
        } = statement;
        let Some((_, said)) = record.issued(*number).filter(|_| !record.is_accepted(*number)) else {
            return Ok(());
        };
        let (billed, extras) = self.as_issued(record, *number)?;
        let height = said.height;
        let then = self
            .statement(record, *number, Billed { height, ..billed }, extras)
            .await?;
        if parse(total) <= parse(&then.total) {
            return Ok(());
        }
        Err(BillingError::Invalid(format!(
            "statement {number} leaves out events or exclusions that were recorded before it was issued: it has {total} {currency} instead of {} {currency}",
            then.total
        )))
    }

    /// Whether a collector that had not reached a statement's end has reported more up to `height`.
    async fn has_reported_since(
        &self,
        statement: &Statement,
        height: u64,
    ) -> Result<bool, BillingError<S::Error>> {
        let gatherer = self.gatherer(height, &statement.excluded);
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

    /// Computes what a statement that somebody shows must be: as it was issued, or else the next one up to its end.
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
        let time = time.ok_or_else(|| BillingError::Question("it bills no time".to_owned()))?;
        let draft = Draft {
            until: Until::Moment(time.to),
            height: shown.height,
            extras: shown.extras.clone(),
        };
        self.draft(record, &draft).await
    }
}
