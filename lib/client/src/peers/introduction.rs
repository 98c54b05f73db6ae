//! Discovers the current configuration after peers have moved or changed their certificate authorities.

use super::link::{LedgerStub, Link};
use super::timeout::Wait;
use crate::error::VerifyError;
use e2l_identity::IntroductionConfig;
use e2l_ledger::proof::Anchor;
use e2l_reader::learn_changes_from;
use e2l_transport::wire::ConfigChangesRequest;
use e2l_transport::{ClientError, MAX_MESSAGE_BYTES, Target, connect};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// Shortest interval between two searches for configuration changes that failed calls trigger.
const SEARCH_PAUSE: Duration = Duration::from_secs(30);

/// A client's means of fetching proven configuration changes from peers that it does not trust yet.
#[derive(Clone)]
pub struct Introduction {
    tls: IntroductionConfig,
    anchor: Arc<Anchor>,
    prefer: Vec<String>,
    contacts: Vec<String>,
    last_search: Arc<Mutex<Option<Instant>>>,
}

impl Introduction {
    /// Creates an introduction that adds proven changes to `anchor`, the client's set of verified
    /// configurations. The client's own TLS configuration must trust the same `anchor`.
    pub fn new(tls: IntroductionConfig, anchor: Arc<Anchor>) -> Self {
        Self {
            tls,
            anchor,
            prefer: Vec::new(),
            contacts: Vec::new(),
            last_search: Arc::default(),
        }
    }

    /// Sets the actors whose peers are tried first, even if they join the network later.
    pub fn preferring(self, prefer: Vec<String>) -> Self {
        Self { prefer, ..self }
    }

    /// Sets further addresses (`host:port`) to ask for configuration changes.
    pub fn with_contacts(self, contacts: Vec<String>) -> Self {
        Self { contacts, ..self }
    }

    pub(crate) fn prefer(&self) -> &[String] {
        &self.prefer
    }

    /// Returns whether a failed call may search for configuration changes now. If so, blocks further searches
    /// for [`SEARCH_PAUSE`].
    pub(crate) fn may_search(&self) -> bool {
        let mut last = self.last_search.lock().unwrap_or_else(PoisonError::into_inner);
        let may = last.is_none_or(|last| last.elapsed() >= SEARCH_PAUSE);
        if may {
            *last = Some(Instant::now());
        }
        may
    }

    /// Fetches configuration changes from the addresses in `contacts` and `links`. Any server may answer,
    /// because changes carry proofs. Waits up to `within` for all answers, because the first server to answer
    /// may withhold a change.
    pub(crate) async fn search(&self, links: &[Arc<Link>], within: Duration) {
        let contacts = self.contacts.iter().map(String::as_str);
        let addresses = BTreeSet::from_iter(contacts.chain(links.iter().map(|link| link.address())));
        let answers = FuturesUnordered::new();
        for address in addresses {
            answers.push(self.ask_at(address));
        }
        let _ = timeout(within, answers.count()).await;
    }

    async fn ask_at(&self, address: &str) {
        let learned = async {
            introduce(
                &Target::new(address, self.tls.current())?,
                &self.tls,
                &self.anchor,
            )
            .await
        };
        if let Err(error) = learned.await {
            tracing::debug!(address, %error, "no changes of the configuration from this address");
        }
    }

    /// Returns the configurations that are proven so far.
    pub(crate) fn anchor(&self) -> &Arc<Anchor> {
        &self.anchor
    }

    /// Fetches configuration changes from a peer whose certificate this client has rejected. Returns whether
    /// there were any changes.
    pub(crate) async fn by(&self, link: &Link) -> bool {
        match introduce(link.target(), &self.tls, &self.anchor).await {
            Ok(learned) => learned,
            Err(error) => {
                tracing::debug!(peer = %link.peer.actor, %error, "cannot fetch configuration changes from an untrusted peer");
                false
            }
        }
    }
}

/// How long an untrusted peer has for its answer. [`Wait::ForProof`] extends this time while bytes arrive.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Fetches and verifies configuration changes from a peer whose certificate need not be trusted, and adds
/// them to `anchor`. Returns whether there were any changes.
///
/// The unknown changes may have replaced the certificate authority of the caller's own actor. So if the
/// attempt fails, and the caller has a renewed certificate that is not trusted yet, this retries with that
/// certificate.
///
/// # Errors
/// The peer does not answer, or its proofs are invalid.
pub async fn introduce(
    peer: &Target,
    tls: &IntroductionConfig,
    anchor: &Anchor,
) -> Result<bool, VerifyError> {
    let learned = learn_from(&peer.over(tls.current()), anchor).await;
    match (learned, tls.waiting()) {
        (Err(_), Some(waiting)) => learn_from(&peer.over(waiting), anchor).await,
        (learned, _) => learned,
    }
}

async fn learn_from(target: &Target, anchor: &Anchor) -> Result<bool, VerifyError> {
    let stub = LedgerStub::new(connect(target).await?).max_decoding_message_size(MAX_MESSAGE_BYTES);
    learn_changes_from(anchor, |after, epoch| {
        let mut stub = stub.clone();
        async move {
            let asked = tokio::select! {
                answer = stub.config_changes(ConfigChangesRequest { after, epoch }) => Ok(answer),
                waited = Wait::ForProof(TIMEOUT).over(target) => Err(waited),
            };
            let asked = asked.map_err(|waited| ClientError::Timeout {
                address: target.address().to_owned(),
                call: "configuration",
                after: waited,
            })?;
            let refused = |status| target.error(&status);
            Ok(asked.map_err(refused)?.into_inner().changes)
        }
    })
    .await
}
