//! Reads the messages that issuer and customer have exchanged about a tariff.
//!
//! Each side can pad its messages to 16 MiB, so tariff lists should look at the contract's summary first.

use super::Biller;
use crate::CHAINCODE;
use crate::error::BillingError;
use crate::record::Record;
use billing_terms::{Exchange, logs};
use e2l_ledger::StateKey;
use e2l_reader::Source;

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

    /// Reads the contract's short summary of the tariff; `None` if there is none. Do not rely on it for
    /// agreements: only the [record](Self::record) proves who has agreed.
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
