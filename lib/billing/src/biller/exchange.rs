//! Reads what issuer and customer have said about a tariff. Each side can pad that to 16 MiB, so lists look at the contract's summary first.

use super::Biller;
use crate::CHAINCODE;
use crate::error::BillingError;
use crate::record::Record;
use billing_terms::{Exchange, logs};
use e2l_ledger::StateKey;
use e2l_reader::Source;

impl<S: Source> Biller<'_, S> {
    /// All that was said about the tariff.
    ///
    /// # Errors
    /// There is no answer, it is not proven, or there is no such tariff.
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

    /// The contract's short summary of the tariff, if it has one. Never take an agreement from it: only the [record](Self::record) shows who has agreed.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn summary(&self) -> Result<Option<Exchange>, S::Error> {
        let json = self
            .value(&logs::exchange(&self.name.issuer, &self.name.name))
            .await?;
        Ok(json.and_then(|json| serde_json::from_slice(&json).ok()))
    }

    /// Bytes that an actor has said about the tariff, by the contract's count (docs/spec/billing.md).
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn bytes_said_by(&self, actor: &str) -> Result<u32, S::Error> {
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
