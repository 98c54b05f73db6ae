//! Where a process's identity comes from, at its start and while it runs.

use super::identity_files::IdentityFiles;
use super::workload::{Wanted, WorkloadApi, WorkloadOptions};
use crate::error::IdentityError;
use crate::keys::Identity;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::sleep;

/// Polling interval for new identities. A refused identity is also retried at this interval, since a newer
/// configuration may trust it.
const LOOK: Duration = Duration::from_secs(2);

/// Where an identity comes from, as configured.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IdentityOrigin {
    /// A certificate file and a key file, both PEM.
    Files {
        /// The certificate.
        certificate: PathBuf,
        /// The private key.
        key: PathBuf,
    },
    /// A SPIFFE agent's Workload API.
    Workload(WorkloadOptions),
}

impl IdentityOrigin {
    /// Chooses the SPIFFE agent if one is configured, and otherwise the files.
    pub fn of(certificate: &Path, key: &Path, agent: Option<&WorkloadOptions>) -> Self {
        match agent {
            Some(agent) => Self::Workload(agent.clone()),
            None => Self::Files {
                certificate: certificate.to_owned(),
                key: key.to_owned(),
            },
        }
    }

    /// Loads the initial identity, and returns it with a source of later identities. With a SPIFFE agent,
    /// waits until the agent provides an identity.
    ///
    /// # Errors
    /// The files hold no valid identity, or the endpoint is not a Workload API.
    pub async fn open(&self, wanted: Wanted) -> Result<(Identity, IdentitySource), IdentityError> {
        match self {
            Self::Files { certificate, key } => {
                let mut files = IdentityFiles::new(certificate, key);
                let identity = match files.candidate() {
                    Some(identity) => identity?,
                    None => Identity::load(certificate, key)?,
                };
                files.settle();
                Ok((identity, IdentitySource::new(Kind::Files(Box::new(files)))?))
            }
            Self::Workload(options) => {
                let (identity, api) = WorkloadApi::open(options, wanted).await?;
                Ok((identity, IdentitySource::new(Kind::Workload(api))?))
            }
        }
    }
}

impl std::fmt::Display for IdentityOrigin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Files { certificate, .. } => write!(f, "{}", certificate.display()),
            Self::Workload(options) => f.write_str(&options.spiffe),
        }
    }
}

#[derive(Debug)]
enum Kind {
    Files(Box<IdentityFiles>),
    Workload(WorkloadApi),
}

/// Watches the identity files or the SPIFFE agent for new identities while a process runs.
#[derive(Debug)]
pub struct IdentitySource {
    kind: Kind,
    hangup: Signal,
}

impl IdentitySource {
    fn new(kind: Kind) -> Result<Self, IdentityError> {
        let hangup = signal(SignalKind::hangup()).map_err(IdentityError::Signal)?;
        Ok(Self { kind, hangup })
    }

    fn candidate(&mut self) -> Option<Result<Identity, IdentityError>> {
        match &mut self.kind {
            Kind::Files(files) => files.candidate(),
            Kind::Workload(api) => api.candidate(),
        }
    }

    fn settle(&mut self) {
        match &mut self.kind {
            Kind::Files(files) => files.settle(),
            Kind::Workload(api) => api.settle(),
        }
    }

    /// Waits for the polling interval, SIGHUP, or an update from the SPIFFE agent.
    async fn wait(&mut self) {
        let given = async {
            match &mut self.kind {
                Kind::Files(_) => std::future::pending().await,
                Kind::Workload(api) => api.changed().await,
            }
        };
        tokio::select! {
            () = sleep(LOOK) => {}
            _ = self.hangup.recv() => tracing::info!("looking for a new certificate, as SIGHUP asks"),
            () = given => {}
        }
    }

    /// Passes each new identity to `take`. Checks every two seconds, and at once on SIGHUP. Runs until it is
    /// dropped.
    ///
    /// An identity that `take` refuses is offered again, because a later configuration may trust it.
    pub async fn follow(mut self, mut take: impl FnMut(Identity) -> Result<(), String>) {
        let mut refusals = Refusals::default();
        loop {
            self.wait().await;
            let Some(candidate) = self.candidate() else {
                continue;
            };
            match candidate.map_err(|error| error.to_string()).and_then(&mut take) {
                Ok(()) => {
                    self.settle();
                    refusals = Refusals::default();
                }
                Err(why) => {
                    if refusals.is_worth_saying(&why) {
                        tracing::error!(
                            alarm = true, %why,
                            "the new certificate is not used: the process keeps its current one"
                        );
                    }
                }
            }
        }
    }
}

/// Decides when to log why an identity was refused: once, when a reason occurs for the second time in a row.
/// The first refusal may be transient, because certificate and key are replaced one after the other.
#[derive(Debug, Default)]
struct Refusals {
    last: String,
    times: u32,
}

impl Refusals {
    fn is_worth_saying(&mut self, why: &str) -> bool {
        if self.last == why {
            self.times = self.times.saturating_add(1);
        } else {
            (self.last, self.times) = (why.to_owned(), 1);
        }
        self.times == 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_said_when_it_lasts_and_once() {
        let mut refusals = Refusals::default();
        let said: Vec<bool> = ["a", "a", "a", "b", "b", "a"]
            .map(|why| refusals.is_worth_saying(why))
            .into();
        assert_eq!(said, [false, true, false, false, true, false]);
    }
}
