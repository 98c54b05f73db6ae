//! Fetches and verifies what pricing needs. No other module of this crate sends requests.
//!
//! This file reads a tariff's messages, and `accounts` those about plans. `containers` reads the events of its containers, `statement` collects
//! the evidence of one statement, `swarm_tasks` reads the tasks that Swarm managers have listed, and `unbilled`
//! what statements leave out.

mod accounts;
mod containers;
mod statement;
mod swarm_tasks;
mod unbilled;

pub use accounts::fetch_accounts;
pub use statement::{Draft, Until};

use crate::CHAINCODE;
use crate::error::BillingError;
use crate::tariff::record::{Record, TariffName};
use crate::tariff::terms::Terms;
use billing_terms::{Exchange, logs};
use e2l_ledger::StateKey;
use e2l_ledger::event::labels::is_always_recorded;
use e2l_reader::{Source, VerifiedCache, Verifier, actor_of, actors_of};
use e2l_usage::{Key, label_days};

/// Reads verified ledger data about one tariff.
pub struct Fetcher<'a, S> {
    verifier: &'a Verifier<S>,
    name: TariffName,
    cache: Option<&'a dyn VerifiedCache>,
}

impl<'a, S: Source> Fetcher<'a, S> {
    /// Creates a fetcher for the tariff `name`. With a `cache`, each of the tariff's messages is fetched only
    /// once.
    pub fn new(verifier: &'a Verifier<S>, name: TariffName, cache: Option<&'a dyn VerifiedCache>) -> Self {
        Self {
            verifier,
            name,
            cache,
        }
    }

    /// Reads and verifies all messages about the tariff.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, the tariff does not exist, or this release cannot
    /// read one of its messages.
    pub async fn record(&self) -> Result<Record, BillingError<S::Error>> {
        let log = logs::exchange(&self.name.issuer, &self.name.name);
        let read = self.verifier.cached_log(CHAINCODE, &log, self.cache);
        let read = read.await.map_err(BillingError::Source)?;
        let height = read.block.header.height;
        let mut record =
            Record::of(self.name.clone(), &read.entries, height).map_err(BillingError::Unsupported)?;
        self.read_plans(&mut record).await?;
        match record.said.is_empty() {
            false => Ok(record),
            true => Err(BillingError::tariff(
                format!("there is no tariff {}, as of height {height}", self.name),
                "`e2l tariff list` shows the tariffs, and `e2l customer list` the accounts",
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

    /// Checks that statements can be computed from a tariff version. Nobody should agree to a version that
    /// fails this check.
    ///
    /// # Errors
    /// `recorded_by` names no actor of the network, or a selector uses a label that the actors have not
    /// agreed on.
    pub fn can_bill(&self, terms: &Terms) -> Result<(), BillingError<S::Error>> {
        self.check_recorder(terms)?;
        let selectors = terms.containers.iter().map(|filter| (filter, true));
        let of_lines = terms
            .lines
            .iter()
            .filter_map(|line| Some((line.of.as_ref()?, false)));
        for (filter, needs_list) in selectors.chain(of_lines) {
            if let Key::Label(key) = &filter.key
                && (needs_list || !is_always_recorded(key))
                && label_days(self.verifier.anchor(), key, u64::MAX)
                    .last()
                    .is_none_or(|days| days.to < i64::MAX)
            {
                return Err(BillingError::Label(key.clone()));
            }
        }
        Ok(())
    }

    fn check_recorder(&self, terms: &Terms) -> Result<(), BillingError<S::Error>> {
        let recorded_by = actor_of(&terms.tariff.recorded_by);
        match actors_of(self.verifier.anchor()).contains(recorded_by) {
            true => Ok(()),
            false => Err(BillingError::tariff(
                format!(
                    "tariff {}: `{recorded_by}` in `recorded_by` is no actor of the network",
                    self.name
                ),
                "its issuer must propose a version that names an actor",
            )),
        }
    }

    /// Returns the versions that were agreed before statement `number`.
    fn versions(&self, record: &Record, number: u32) -> Result<Vec<Terms>, BillingError<S::Error>> {
        let agreed = record.agreed(number);
        agreed.map_err(|error| BillingError::Unsupported(format!("tariff {}: {error}", self.name)))
    }

    fn nobody_agreed(&self, record: &Record) -> BillingError<S::Error> {
        let customer = &record.exchange.customer;
        if record.is_account() {
            return BillingError::tariff(
                format!("the account {customer} has no day in that time"),
                format!("`e2l customer show {customer}` shows when it begins and ends"),
            );
        }
        BillingError::tariff(
            format!("{customer} has not agreed to tariff {}", self.name),
            format!(
                "{customer} agrees with `e2l --actor {customer} tariff agree {}`",
                self.name
            ),
        )
    }
}
