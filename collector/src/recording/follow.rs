//! Keeps to the component that is in force.

use super::component::Component;
use super::store::{CodeError, CodeStore};
use crate::stats::SharedStats;
use crate::submit::{THE_REST, voting_actors};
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

/// Between two looks at the configuration that is known.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Between two attempts to get what is in force.
const RETRY: Duration = Duration::from_secs(3);
/// How long a start waits for peers to say what is in force.
const FIRST: Duration = Duration::from_secs(5);
/// How long each later attempt waits for that.
const LATER: Duration = Duration::from_secs(30);
/// Said while it is so.
const NOT_IN_USE: &str = "the component in force cannot be used: what is read is recorded by the one before";

/// What to record by from now on; `None`: the rules that are built in.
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

/// See the module.
pub struct CodeFollower {
    client: LedgerClient,
    anchor: Arc<Anchor>,
    store: CodeStore,
    collector: Member,
    stats: SharedStats,
    /// What is in use, and the limits that it was made ready with.
    used: Option<Digest>,
    limits: Limits,
    /// Whether most peers have said since the start how the configuration has changed.
    is_informed: bool,
}

impl CodeFollower {
    /// Of a collector whose last event was recorded by `used`.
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

    /// The component to begin with: the one in force, if most peers say soon which that is. Otherwise a spool that was `resumed` goes on
    /// with the one that it last recorded by, and a new spool waits.
    pub async fn first(&mut self, resumed: bool) -> Option<Component> {
        loop {
            // Peers that cannot be reached now are asked again while it runs.
            self.is_informed = self.learn(FIRST).await;
            if self.is_informed || resumed {
                let newest = self.anchor.newest().collector_component();
                let wanted = if self.is_informed { newest } else { self.used };
                match self.obtain(wanted).await {
                    Ok(NewCode(component)) => {
                        self.used = wanted;
                        self.stats.trouble(NOT_IN_USE, false);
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

    /// Asks all peers how the configuration has changed. Returns whether most voting peers have answered `within` that time: one alone
    /// could hide a change.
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
                // One of them may lie while another is behind.
                let _ = timeout(THE_REST, answers.count()).await;
                return true;
            }
        }
        false
    }

    /// Gives every component that comes into force to `new`, once it is fetched, checked and compiled.
    pub async fn run(mut self, new: mpsc::UnboundedSender<NewCode>) {
        // Until then the newest known configuration may be older than the component in use.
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
                    self.stats.trouble(NOT_IN_USE, false);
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
        self.stats.trouble(NOT_IN_USE, true);
        tracing::error!(alarm = true, %error, "the component in force cannot be used yet");
    }

    /// What is in force, checked; from the peers in turn.
    async fn obtain(&self, wanted: Option<Digest>) -> Result<NewCode, Unusable> {
        let actors: Vec<String> = self.client.peers().map(|peer| peer.actor).collect();
        let mut failed = None;
        for peer in actors.iter().filter_map(|actor| self.client.only(actor)) {
            let verifier = Verifier::new(peer, Arc::clone(&self.anchor));
            match self.obtain_from(&verifier, wanted).await {
                Ok(code) => return Ok(code),
                // Of several the first says most: those behind it are asked because of it.
                Err(error) => failed = failed.or(Some(error)),
            }
        }
        Err(failed.unwrap_or(Unusable::NotShown(wanted.unwrap_or(Digest::ZERO))))
    }

    async fn obtain_from(&self, verifier: &Verifier, wanted: Option<Digest>) -> Result<NewCode, Unusable> {
        let known = wanted.filter(|digest| self.store.has(digest));
        // What is in use was approved when it came into use.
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
