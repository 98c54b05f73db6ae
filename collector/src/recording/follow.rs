//! Fetches and compiles the collector component whenever the actors approve another one.

use super::component::Component;
use super::store::{CodeError, CodeStore};
use crate::base::peers::{STRAGGLER_TIMEOUT, voting_actors};
use crate::base::stats::SharedStats;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Digest, Limits, Member};
use e2l_reader::learn_changes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Interval between two checks of the known configuration.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Pause between two attempts to fetch the component.
const RETRY: Duration = Duration::from_secs(3);
/// How long the start waits for the peers to report configuration changes.
const FIRST: Duration = Duration::from_secs(5);
/// How long each later attempt waits for the peers to report configuration changes.
const LATER: Duration = Duration::from_secs(30);
/// The alarm while the approved component cannot be used.
const NOT_IN_USE: &str = "the component in force cannot be used: what is read is recorded by the one before";

/// The collector component to use from now on; `None` for the built-in rules.
pub struct NewCode(pub Option<Component>);

/// Why the component in force is not in use.
#[derive(Debug, thiserror::Error)]
enum Unusable {
    #[error(transparent)]
    Code(#[from] CodeError),
    #[error(transparent)]
    Verify(#[from] VerifyError),
    #[error("no peer shows component {0}")]
    NotShown(Digest),
}

/// The task that keeps the collector component in line with the network's configuration.
pub struct CodeFollower {
    client: LedgerClient,
    anchor: Arc<Anchor>,
    store: CodeStore,
    collector: Member,
    stats: SharedStats,
    /// Digest of the component in use. `limits` has the limits with which it was instantiated.
    used: Option<Digest>,
    limits: Limits,
    /// Whether a majority of the voters has answered a request for configuration changes since the collector
    /// started.
    is_informed: bool,
}

impl CodeFollower {
    /// Creates the task. `used` is the component that recorded the spool's last event.
    pub fn new(
        client: LedgerClient,
        anchor: Arc<Anchor>,
        store: CodeStore,
        collector: Member,
        (used, stats): (Option<Digest>, SharedStats),
    ) -> Self {
        Self {
            limits: anchor.newest().limits.clone(),
            client,
            anchor,
            store,
            collector,
            stats,
            used,
            is_informed: false,
        }
    }

    /// Returns the component to start with: the approved one, if a majority of the peers answers soon.
    /// Otherwise, a collector with an existing spool (`resumed`) keeps its last component, and one with a new
    /// spool waits for the peers.
    pub async fn first(&mut self, resumed: bool) -> Option<Component> {
        loop {
            // Peers that cannot be reached now are asked again in `run`.
            self.is_informed = self.learn(FIRST).await;
            if self.is_informed || resumed {
                let newest = self.anchor.newest().collector_component();
                let wanted = if self.is_informed { newest } else { self.used };
                match self.obtain(wanted).await {
                    Ok(NewCode(component)) => {
                        self.used = wanted;
                        self.stats.set_alarm(NOT_IN_USE, false);
                        return component;
                    }
                    Err(error) => self.complain(&error),
                }
                if resumed
                    && wanted != self.used
                    && let Ok(NewCode(component)) = self.obtain(self.used).await
                {
                    return component;
                }
            }
            sleep(RETRY).await;
        }
    }

    /// Asks all peers for configuration changes. Returns whether a majority of the voters has answered in the
    /// time `within`. A majority is needed because a single peer could hide a change.
    async fn learn(&self, within: Duration) -> bool {
        let latest = Instant::now() + within;
        let mut answers = FuturesUnordered::new();
        for peer in self.client.peers() {
            answers.push(async move {
                learn_changes(&self.client.only(&peer.actor)?, &self.anchor)
                    .await
                    .ok()?;
                Some(peer.actor)
            });
        }
        let mut heard = Vec::new();
        while let Ok(Some(answer)) = timeout_at(latest, answers.next()).await {
            heard.extend(answer);
            let voters = voting_actors(&self.client, &self.anchor);
            if 2 * voters.iter().filter(|actor| heard.contains(actor)).count() > voters.len() {
                // Wait briefly for the remaining peers: the majority may consist of a liar and a peer that is
                // behind.
                let _ = timeout(STRAGGLER_TIMEOUT, answers.count()).await;
                return true;
            }
        }
        false
    }

    /// Sends each newly approved component to `new`, once it is fetched, verified and compiled.
    pub async fn run(mut self, new: mpsc::UnboundedSender<NewCode>) {
        // Until a majority has answered, the newest known configuration may name an older component than the
        // one in use.
        while !self.is_informed {
            sleep(LOOK_EVERY).await;
            self.is_informed = self.learn(LATER).await;
        }
        loop {
            let config = self.anchor.newest();
            let wanted = config.collector_component();
            let same_limits = wanted.is_none() || self.limits == config.limits;
            if wanted == self.used && same_limits {
                sleep(LOOK_EVERY).await;
                continue;
            }
            match self.obtain(wanted).await {
                Ok(code) => {
                    self.used = wanted;
                    self.limits = config.limits.clone();
                    self.stats.set_alarm(NOT_IN_USE, false);
                    if new.send(code).is_err() {
                        return;
                    }
                }
                Err(error) => {
                    self.complain(&error);
                    sleep(RETRY).await;
                }
            }
        }
    }

    fn complain(&self, error: &Unusable) {
        self.stats.set_alarm(NOT_IN_USE, true);
        tracing::error!(alarm = true, %error, "the component in force cannot be used yet");
    }

    /// Fetches, verifies and compiles the `wanted` component, trying the peers in turn.
    async fn obtain(&self, wanted: Option<Digest>) -> Result<NewCode, Unusable> {
        let actors: Vec<String> = self.client.peers().map(|peer| peer.actor).collect();
        let mut failed = None;
        for peer in actors.iter().filter_map(|actor| self.client.only(actor)) {
            let verifier = Verifier::new(peer, Arc::clone(&self.anchor));
            match self.obtain_from(&verifier, wanted).await {
                Ok(code) => return Ok(code),
                // Report the first error: later peers were asked only because the first one failed.
                Err(error) => failed = failed.or(Some(error)),
            }
        }
        Err(failed.unwrap_or(Unusable::NotShown(wanted.unwrap_or(Digest::ZERO))))
    }

    async fn obtain_from(&self, verifier: &Verifier, wanted: Option<Digest>) -> Result<NewCode, Unusable> {
        let known = wanted.filter(|digest| self.store.has(digest));
        // The component in use was verified when it was adopted, so a stored copy needs no new proof.
        if wanted != self.used || known != wanted {
            let component = verifier.collector_code(known.as_ref()).await?;
            if let Some(component) = component {
                self.store.keep(&component, self.used.as_slice())?;
            }
        }
        match wanted {
            Some(digest) => Ok(NewCode(Some(self.prepare(digest).await?))),
            None => Ok(NewCode(None)),
        }
    }

    async fn prepare(&self, digest: Digest) -> Result<Component, Unusable> {
        let limits = &self.anchor.newest().limits;
        Ok(self.store.load(digest, limits, &self.collector).await?)
    }
}
