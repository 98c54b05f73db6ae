//! The identity that a process uses now. It can be rotated while the process runs.

use crate::keys::Identity;
use e2l_ledger::{Certificate, CertificateError, InForce, Member, Signer};
use std::sync::Arc;
use tokio::sync::watch;

/// Why a new identity cannot replace the one in use.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RotationError {
    /// The new identity belongs to another member or network.
    #[error(
        "it is that of {found} in network `{network}`, and this is {expected}: a running process cannot \
         change its member or network, so install a certificate for {expected}"
    )]
    OtherMember {
        /// The member named in the new certificate.
        found: String,
        /// The network named in the new certificate.
        network: String,
        /// The member that this process runs as.
        expected: String,
    },
    /// The current configuration does not trust the new certificate.
    #[error("{0}")]
    NotTrusted(#[from] CertificateError),
}

/// A new identity that has passed [`CurrentIdentity::judge`], and may be activated with
/// [`CurrentIdentity::publish`].
#[derive(Debug)]
pub struct ValidatedIdentity(Arc<Identity>);

impl ValidatedIdentity {
    /// Returns the new identity's certificate.
    pub fn certificate(&self) -> &Certificate {
        self.0.certificate()
    }
}

/// The identity that a process uses now, shared between its tasks.
///
/// To sign, call [`get`](Self::get) once and use that identity throughout; TLS handshakes fetch it
/// themselves. Rotation has two steps: [`judge`](Self::judge) validates a new identity, and
/// [`publish`](Self::publish) activates it.
#[derive(Debug)]
pub struct CurrentIdentity {
    /// The member, which stays the same when the certificate is rotated.
    member: Member,
    network: String,
    current: watch::Sender<Arc<Identity>>,
    /// See [`Self::waiting`].
    waiting: watch::Sender<Option<Arc<Identity>>>,
}

impl CurrentIdentity {
    /// Starts with `identity`, which fixes the member and the network.
    pub fn new(identity: Identity) -> Arc<Self> {
        let certificate = identity.certificate();
        Arc::new(Self {
            member: certificate.member().clone(),
            network: certificate.network().to_owned(),
            current: watch::Sender::new(Arc::new(identity)),
            waiting: watch::Sender::new(None),
        })
    }

    /// Returns the member that this process runs as.
    pub fn member(&self) -> &Member {
        &self.member
    }

    /// Returns the name of the identity's network.
    pub fn network(&self) -> &str {
        &self.network
    }

    /// Returns the identity in use.
    pub fn get(&self) -> Arc<Identity> {
        self.current.borrow().clone()
    }

    /// Returns the candidate that [`judge`](Self::judge) last saw, if it was refused only because the known
    /// configuration does not trust it. A newer configuration may trust it.
    pub fn waiting(&self) -> Option<Arc<Identity>> {
        self.waiting.borrow().clone()
    }

    /// Subscribes to rotations of the identity.
    pub fn watch(&self) -> watch::Receiver<Arc<Identity>> {
        self.current.subscribe()
    }

    /// Checks whether `candidate` may replace the identity in use. Returns `None` if it is in use already.
    /// `now_nano` is in nanoseconds since the Unix epoch.
    ///
    /// # Errors
    /// The candidate belongs to another member or network, or `config` does not trust it at `now_nano`.
    pub fn judge(
        &self,
        candidate: Identity,
        config: &InForce,
        now_nano: i64,
    ) -> Result<Option<ValidatedIdentity>, RotationError> {
        let candidate = Arc::new(candidate);
        let certificate = candidate.certificate();
        let (waiting, verdict) = if certificate.digest() == self.get().certificate().digest() {
            (None, Ok(None))
        } else if *certificate.member() != self.member || certificate.network() != self.network {
            let other = RotationError::OtherMember {
                found: certificate.member().to_string(),
                network: certificate.network().to_owned(),
                expected: self.member.to_string(),
            };
            (None, Err(other))
        } else if let Err(error) = certificate.check(config, now_nano) {
            (Some(Arc::clone(&candidate)), Err(error.into()))
        } else {
            (None, Ok(Some(ValidatedIdentity(Arc::clone(&candidate)))))
        };
        // Set `waiting` in one write. If it were cleared first, a concurrent search for peers could miss a
        // candidate that is still waiting.
        self.waiting.send_replace(waiting);
        verdict
    }

    /// Activates a new identity for all later signatures and handshakes.
    pub fn publish(&self, successor: ValidatedIdentity) {
        let certificate = successor.certificate();
        tracing::info!(
            member = %self.member, certificate = %certificate.digest(), not_after = certificate.not_after(),
            "this process has a new certificate"
        );
        self.current.send_replace(successor.0);
    }
}
