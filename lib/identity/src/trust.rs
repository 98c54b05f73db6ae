//! What TLS trusts: the configuration in force, asked at every handshake.

use e2l_ledger::proof::Anchor;
use e2l_ledger::{Certificate, InForce, Member};
use std::sync::Arc;

/// Knows the configuration in force.
pub trait Trust: Send + Sync {
    /// The configuration now. A new handshake sees what governance has changed, without a restart.
    fn config(&self) -> Arc<InForce>;

    /// Whether this certificate has the key of an enrolment [token](crate::Token). No authority vouches for it: its holder may connect,
    /// but only to enrol.
    fn is_token(&self, _certificate: &Certificate) -> bool {
        false
    }
}

/// The newest configuration that was proven.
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
    /// This one.
    Member(Member),
}
