//! Reads an account's plans, and all accounts of an issuer.

use super::Fetcher;
use crate::CHAINCODE;
use crate::error::BillingError;
use crate::tariff::accounts::Accounts;
use crate::tariff::plan::{Plan, Publication};
use crate::tariff::record::{Record, read_message};
use billing_terms::logs;
use e2l_reader::{Source, Unproven, VerifiedCache, Verifier};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Reads all of an issuer's plans and accounts, as of one block.
///
/// # Errors
/// The source does not answer, its proof is invalid, or this release cannot read a message.
pub async fn fetch_accounts<S: Source>(
    verifier: &Verifier<S>,
    issuer: &str,
    cache: Option<&dyn VerifiedCache>,
) -> Result<Accounts, BillingError<S::Error>> {
    let read = verifier
        .cached_log(CHAINCODE, &logs::accounts(issuer), cache)
        .await;
    let read = read.map_err(BillingError::Source)?;
    Accounts::of(issuer, &read.entries, read.block.header.height).map_err(BillingError::Unsupported)
}

impl<S: Source> Fetcher<'_, S> {
    /// Adds its plans to an account's record. They must be as new as the account's last message.
    pub(super) async fn read_plans(&self, record: &mut Record) -> Result<(), BillingError<S::Error>> {
        let (issuer, mut plans) = (&self.name.issuer, BTreeMap::new());
        let newest = record.said.last().map_or(0, |said| said.height);
        for name in record.exchange.account.iter().flat_map(|account| &account.plans) {
            let read = self
                .verifier
                .cached_log(CHAINCODE, &logs::plan(issuer, name), self.cache)
                .await;
            let (read, mut plan) = (read.map_err(BillingError::Source)?, Plan::default());
            let shown = read.block.header.height;
            if shown < newest {
                return Err(BillingError::Source(Unproven::Older { shown, newest }.into()));
            }
            for entry in &read.entries {
                let message = read_message(entry, format_args!("{issuer}/{name}"))
                    .map_err(BillingError::Unsupported)?;
                plan.publications.extend(Publication::of(issuer, entry, &message));
            }
            plans.insert(name.clone(), Arc::new(plan));
        }
        record.take_plans(&plans);
        Ok(())
    }
}
