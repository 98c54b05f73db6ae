//! Retries a call at one peer after another.

use crate::introduction::Introduction;
use crate::link::{LedgerStub, Link};
use crate::options::ClientOptions;
use crate::roster::Roster;
use e2l_transport::Backoff;
use e2l_transport::ClientError;
use e2l_transport::Target;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::Status;

/// So many bytes must arrive within each period of [`Wait::WhileBytesArrive`], or the peer counts as silent.
const LEAST_PROGRESS: u64 = 64 << 10;
/// Most periods of [`Wait::WhileBytesArrive`] for a call that is alone. With the usual timeout that is enough for 128 MiB at 10 Mbit/s.
const MOST_PERIODS: u32 = 12;
/// Most calls that count as sharing a connection. This bounds how long a malicious peer can stall a reader.
const MOST_SHARERS: usize = 8;
/// Most periods of [`Wait::ForProof`]. The limit is low, because the client asks no other peer while it waits.
const PROOF_PERIODS: u32 = 3;
/// Longest time that a call spends on finding out whether a peer has moved.
const SEARCH: Duration = Duration::from_secs(3);

/// The timeout for one peer's answer.
#[derive(Clone, Copy)]
pub(crate) enum Wait {
    /// A fixed timeout.
    Fixed(Duration),
    /// A timeout that is renewed while bytes arrive, up to [`MOST_PERIODS`] times. This is for blocks and log
    /// pages, whose size another actor chooses. If N such calls share the connection, a period counts as 1/N
    /// for each.
    WhileBytesArrive(Duration),
    /// Waits for this period, and extends the wait while bytes arrive, up to [`PROOF_PERIODS`] periods.
    /// This is for answers with a proof of finality, which a leader can inflate to a few hundred KB.
    ForProof(Duration),
}

impl Wait {
    /// Sleeps until the timeout expires, and returns the time waited.
    pub(crate) async fn over(self, peer: &Target) -> Duration {
        let (period, most) = match self {
            Self::Fixed(limit) => (limit, 1),
            Self::WhileBytesArrive(period) => (period, MOST_PERIODS),
            Self::ForProof(period) => (period, PROOF_PERIODS),
        };
        let share = matches!(self, Self::WhileBytesArrive(_)).then(|| peer.share_line());
        let (mut periods, mut counted) = (0, 0.0);
        loop {
            let before = peer.received();
            sleep(period).await;
            periods += 1;
            counted += 1.0 / share.as_ref().map_or(1, Weak::weak_count).min(MOST_SHARERS) as f64;
            if counted >= f64::from(most) || peer.received() < before + LEAST_PROGRESS {
                return period.saturating_mul(periods);
            }
        }
    }
}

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
                        // Only once: a peer that moves again and again must not keep the call from the others.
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
            // One peer's long pause must not keep this client from the others.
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

    /// If the peer's certificate was untrusted, fetches configuration changes from that peer. Returns whether
    /// there were any.
    async fn is_introduced_by(&self, link: &Link) -> bool {
        match &self.introduction {
            Some(introduction) if link.target().is_untrusted() => introduction.by(link).await,
            _ => false,
        }
    }

    /// Returns the peers in order of preference, with recently failed ones last.
    fn in_order(&self) -> Vec<Arc<Link>> {
        let mut links = self.roster.links_and_former();
        links.sort_by_cached_key(|link| link.is_resting());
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

/// Reduces one round's failures to one error. A refusal is preferred, because it shows that a peer was
/// reachable.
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

/// Returns an error if a majority of peers refuse the caller's certificate for the same reason. A single peer
/// may lie, or lag behind.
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
