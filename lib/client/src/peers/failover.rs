//! Retries a call at one peer after another.

use super::introduction::Introduction;
use super::link::{LedgerStub, Link};
use super::options::ClientOptions;
use super::roster::Roster;
use super::timeout::Wait;
use e2l_transport::{Backoff, ClientError};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::Status;

/// Longest time that a call spends on finding out whether a peer has moved.
const SEARCH: Duration = Duration::from_secs(3);

/// The error of one attempt.
pub(crate) enum Failure {
    /// A gRPC status that still has to be interpreted.
    Status(Status),
    /// An error that is already interpreted.
    Error(ClientError),
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        Self::Status(status)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        Self::Error(error)
    }
}

/// Runs calls against a list of peers, in order of preference.
#[derive(Clone)]
pub(crate) struct Failover {
    pub(crate) roster: Arc<Roster>,
    pub(crate) options: ClientOptions,
    pub(crate) introduction: Option<Introduction>,
}

impl Failover {
    /// Runs `attempt` at each peer in turn, in rounds, until one answers, an error is not transient, or the
    /// failover timeout has passed. The call must be idempotent.
    pub(crate) async fn call<T, F>(
        &self,
        name: &'static str,
        wait: Wait,
        attempt: impl Fn(LedgerStub, String) -> F,
    ) -> Result<(T, Arc<Link>), ClientError>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let (mut deadline, mut has_searched) = (Instant::now() + self.options.failover_timeout, false);
        let mut pauses = Backoff::new(self.options.pause, self.options.max_pause);
        'rounds: loop {
            let mut failures = Vec::new();
            for link in self.in_order() {
                let mut answer = Self::attempt(&link, name, wait, &attempt).await;
                if answer.is_err() && self.is_introduced_by(&link).await {
                    answer = Self::attempt(&link, name, wait, &attempt).await;
                }
                match answer {
                    Ok(answer) => return Ok((answer, link)),
                    Err(error) if error.is_transient() => {
                        tracing::debug!(peer = %link.peer.actor, call = name, %error, "peer failed");
                        let may_have_moved = matches!(error, ClientError::Unreachable { .. });
                        failures.push(error);
                        // Search for moved peers only once per call. Otherwise a peer that keeps moving could
                        // stop the call from ever trying the other peers.
                        if may_have_moved && !std::mem::replace(&mut has_searched, true) {
                            let began = Instant::now();
                            let has_found = self.has_found_other_peers().await;
                            deadline += began.elapsed();
                            if has_found {
                                continue 'rounds;
                            }
                        }
                    }
                    Err(error) => return Err(error),
                }
            }
            // Use the shortest retry delay that any peer asks for, so that one peer cannot delay the retries
            // at the other peers.
            let asked = failures.iter().map(ClientError::retry_after).min().flatten();
            let pause = pauses.fail().max(asked.unwrap_or_default());
            if Instant::now() + pause > deadline {
                return Err(summary(failures, &self.roster.links()));
            }
            sleep(pause).await;
        }
    }

    /// Fetches configuration changes, unless that was done recently. Returns whether the list of peers has
    /// changed.
    async fn has_found_other_peers(&self) -> bool {
        let introduction = self.introduction.as_ref().filter(|_| self.roster.is_following());
        let Some(introduction) = introduction.filter(|introduction| introduction.may_search()) else {
            return false;
        };
        let before = self.roster.links_and_former();
        introduction.search(&before, SEARCH).await;
        let is_known = |link: &Arc<Link>| before.iter().any(|known| known.peer == link.peer);
        !self.roster.links().iter().all(is_known)
    }

    /// If this client rejected the peer's certificate, fetches configuration changes from that peer, because
    /// they may make the certificate trusted. Returns whether there were any changes.
    async fn is_introduced_by(&self, link: &Link) -> bool {
        match &self.introduction {
            Some(introduction) if link.target().is_untrusted() => introduction.by(link).await,
            _ => false,
        }
    }

    /// Returns the peers in order of preference, with recently failed ones last.
    fn in_order(&self) -> Vec<Arc<Link>> {
        let mut links = self.roster.links_and_former();
        links.sort_by_cached_key(|link| link.is_cooling_down());
        links
    }

    async fn attempt<T, F>(
        link: &Link,
        name: &'static str,
        wait: Wait,
        attempt: impl Fn(LedgerStub, String) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let outcome = tokio::select! {
            biased;
            answer = attempt(link.stub(), link.address().to_owned()) => answer.map_err(|failure| match failure {
                Failure::Status(status) => link.error(&status),
                Failure::Error(error) => error,
            }),
            after = wait.over(link.target()) => Err(ClientError::Timeout {
                address: link.address().to_owned(),
                call: name,
                after,
            }),
        };
        match &outcome {
            Err(error) if error.is_transient() => link.failed(),
            _ => link.worked(),
        }
        outcome
    }
}

/// Combines the failures of one round of attempts into one error. Prefers a peer's refusal, because it shows
/// that the peer was reachable.
fn summary(mut failures: Vec<ClientError>, links: &[Arc<Link>]) -> ClientError {
    let refused = |error: &ClientError| matches!(error, ClientError::Refused { .. });
    if let Some(at) = failures.iter().position(refused) {
        return failures.swap_remove(at);
    }
    if failures.len() == 1 {
        return failures.swap_remove(0);
    }
    common_refusal(links).unwrap_or_else(|| ClientError::NoPeer {
        tried: failures.len(),
        attempts: failures
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join("; "),
    })
}

/// Returns an error if a majority of peers refuse the caller's certificate for the same reason. A majority is
/// required because a single peer may lie or lag behind.
fn common_refusal(links: &[Arc<Link>]) -> Option<ClientError> {
    links.iter().find_map(|link| {
        let why = link.target().refusal()?;
        let agreeing = links.iter().filter(|other| other.target().refusal() == Some(why));
        let actors = Vec::from_iter(agreeing.map(|link| link.peer.actor.as_str()));
        (2 * actors.len() > links.len()).then(|| ClientError::CertificateRefused {
            actors: actors.join(", "),
            why,
        })
    })
}
