//! Everything that is needed to answer a question.

use crate::error::QueryResult;
use e2l_billing::{CHAINCODE, Fetcher, TariffName};
use e2l_ledger::StateKey;
use e2l_reader::{Source, VerifiedCache, Verifier};
use e2l_usage::{EVENTS_CONTRACT, Gatherer};

/// Answers questions from the proven ledger. Every question can fail with
/// [`QueryError::Source`](crate::QueryError::Source).
pub struct Reader<'a, S> {
    /// Fetches and verifies the ledger.
    pub verifier: &'a Verifier<S>,
    /// The cache of verified data. Pass `None` if the verifier skips proofs.
    pub cache: Option<&'a dyn VerifiedCache>,
    /// Use only the events that this actor or collector has recorded. `None` uses all events. Costs and
    /// statements ignore it: their tariff says whose events count.
    pub recorded_by: Option<&'a str>,
    /// The actor who asks. It selects costs and tasks, and is no access control.
    pub viewer: &'a str,
}

impl<'a, S: Source> Reader<'a, S> {
    /// Returns the height of the newest final block. The verifier thereby learns the current configuration,
    /// which names the actors and contracts, so call this before the other questions.
    pub async fn newest_height(&self) -> QueryResult<u64, S> {
        let (_, newest) = self.verifier.state_value(&StateKey::headers()).await?;
        Ok(newest.header.height)
    }

    pub(crate) fn gatherer(&self) -> Gatherer<'a, S> {
        Gatherer::new(self.verifier, EVENTS_CONTRACT, self.cache)
    }

    /// Returns the fetcher of one tariff's messages and containers.
    pub fn fetcher(&self, name: &TariffName) -> Fetcher<'a, S> {
        Fetcher::new(self.verifier, name.clone(), self.cache)
    }

    /// Returns `true` if the billing contract is deployed.
    pub(crate) fn has_billing(&self) -> bool {
        self.verifier.anchor().newest().chaincode(CHAINCODE).is_some()
    }
}
