//! One entry in an anchor's history of configurations.

use super::final_header::FinalHeaderProof;
use crate::block::SignedProposal;
use crate::config::{InForce, NetworkConfig};
use crate::encoding::{Digest, Domain};
use crate::governance::authorities_digest;
use std::sync::Arc;

/// A quorum certificate. If it certifies a resume's block, that block's proposal comes with it.
type Certification = (FinalHeaderProof, Option<SignedProposal>);

/// One entry in an [`Anchor`](super::Anchor)'s history of configurations. Entries share the memory of their
/// large fields, because a single actor can add eight entries a day.
#[derive(Debug, Clone)]
pub struct ConfigVersion {
    /// First height at which the configuration applies.
    pub from: u64,
    /// The configuration, and the keys that are revoked.
    pub config: Arc<InForce>,
    /// The proof of the block that introduced the configuration. `None` for the genesis, and for a version
    /// that was added without a proof.
    pub(super) certificate: Option<Arc<Certification>>,
    /// Commitment to the configuration.
    pub(super) root: Digest,
    /// Digest of the actors' authorities and the revoked keys.
    trust: Digest,
}

impl ConfigVersion {
    pub(super) fn new(from: u64, in_force: InForce, certificate: Option<Certification>) -> Self {
        Self {
            from,
            root: in_force.root(),
            trust: trust_digest(&in_force),
            config: Arc::new(in_force),
            certificate: certificate.map(Arc::new),
        }
    }

    /// Returns the time of the block that introduced the configuration, in nanoseconds since the Unix epoch.
    /// `None` for the genesis, and for a version that was added without a proof.
    pub fn agreed_nano(&self) -> Option<i64> {
        self.certificate
            .as_ref()
            .map(|certificate| certificate.0.header.time_nano)
    }

    /// Whether both versions have the same authorities and revoked keys, and so trust the same X.509
    /// certificates.
    pub fn trusts_like(&self, other: &Self) -> bool {
        self.trust == other.trust
    }
}

fn trust_digest(config: &NetworkConfig) -> Digest {
    config
        .actors
        .iter()
        .fold(config.revocations.digest, |digest, actor| {
            let named =
                Domain::ConfigPart.hash_pair(&digest, &Domain::ConfigPart.hash(actor.name.as_bytes()));
            Domain::ConfigPart.hash_pair(&named, &authorities_digest(&actor.authorities))
        })
}
