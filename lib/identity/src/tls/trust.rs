//! The source of trust for TLS: the network's current configuration, fetched at every handshake.

use e2l_ledger::proof::Anchor;
use e2l_ledger::{Certificate, InForce, Member};
use std::sync::Arc;

/// Supplies the network configuration against which TLS verifies certificates.
pub trait Trust: Send + Sync {
    /// Returns the current configuration. Called at each handshake, so governance changes need no restart.
    fn config(&self) -> Arc<InForce>;

    /// Whether this certificate has the key of an enrolment [token](crate::Token). No authority has issued
    /// such a certificate: its holder may connect, but only to enrol.
    fn is_token(&self, _certificate: &Certificate) -> bool {
        false
    }
}

/// Trusts the newest configuration that the [`Anchor`] has verified, starting from the genesis.
impl Trust for Anchor {
    fn config(&self) -> Arc<InForce> {
        self.newest()
    }
}

/// A configuration that does not change, such as that of the genesis.
pub struct StaticTrust(pub Arc<InForce>);

impl Trust for StaticTrust {
    fn config(&self) -> Arc<InForce> {
        self.0.clone()
    }
}

/// Which peer a client expects behind an address.
#[derive(Debug, Clone)]
pub enum ExpectedPeer {
    /// Any peer of the network.
    Any,
    /// Exactly this peer.
    Member(Member),
}
