//! How a client learns the configuration when the peers that it knows have moved, or have other authorities now.

use crate::config_changes::introduce;
use crate::link::Link;
use e2l_identity::IntroductionConfig;
use e2l_ledger::proof::Anchor;
use e2l_transport::Target;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// Least time between two searches that failed calls start.
const SEARCH_PAUSE: Duration = Duration::from_secs(30);

/// What a client needs to learn from a peer that it does not trust yet.
#[derive(Clone)]
pub struct Introduction {
    tls: IntroductionConfig,
    anchor: Arc<Anchor>,
    prefer: Vec<String>,
    contacts: Vec<String>,
    last_search: Arc<Mutex<Option<Instant>>>,
}

impl Introduction {
    /// Proven changes go into `anchor`, which the client's own TLS trusts.
    pub fn new(tls: IntroductionConfig, anchor: Arc<Anchor>) -> Self {
        Self {
            tls,
            anchor,
            prefer: Vec::new(),
            contacts: Vec::new(),
            last_search: Arc::default(),
        }
    }

    /// Names the actors whose peers are asked first, also if they join later.
    pub fn preferring(self, prefer: Vec<String>) -> Self {
        Self { prefer, ..self }
    }

    /// Names further addresses, as `host:port`, at which a search for changes asks.
    pub fn with_contacts(self, contacts: Vec<String>) -> Self {
        Self { contacts, ..self }
    }

    pub(crate) fn prefer(&self) -> &[String] {
        &self.prefer
    }

    /// Whether a failed call may start a search now. If so, the next one has to wait.
    pub(crate) fn may_search(&self) -> bool {
        let mut last = self.last_search.lock().unwrap_or_else(PoisonError::into_inner);
        let may = last.is_none_or(|last| last.elapsed() >= SEARCH_PAUSE);
        if may {
            *last = Some(Instant::now());
        }
        may
    }

    /// Asks at the contacts and at these links' addresses how the configuration has changed. It does not matter who answers, because changes
    /// prove themselves. All answers are awaited `within` that time, because the first may hide a change.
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

    /// What is known so far.
    pub(crate) fn anchor(&self) -> &Arc<Anchor> {
        &self.anchor
    }

    /// Learns from a peer whose certificate was refused; says whether there was anything to learn.
    pub(crate) async fn by(&self, link: &Link) -> bool {
        match introduce(link.target(), &self.tls, &self.anchor).await {
            Ok(learned) => learned,
            Err(error) => {
                tracing::debug!(peer = %link.peer.actor, %error, "it does not introduce itself");
                false
            }
        }
    }
}
