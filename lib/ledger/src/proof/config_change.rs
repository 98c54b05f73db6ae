use super::{Anchor, FinalHeaderProof, ProofError};
use crate::canonical::Canonical;
use crate::config::NetworkConfig;
use crate::hash::Digest;
use crate::in_force::InForce;
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof that a block changed the configuration: its header names the next one, and a quorum of the one before has signed it.
/// A verifier [learns](Anchor::learn) the changes in order, and skips none.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ConfigChange {
    /// The configuration from the next height on.
    pub config: NetworkConfig,
    /// The keys that the block has revoked, in order.
    pub revoked: Vec<Digest>,
    /// The block's own quorum certificate.
    pub finality: FinalHeaderProof,
}

impl Canonical for ConfigChange {
    const WHAT: &'static str = "proof of a change of the configuration";

    fn size_hint(&self) -> usize {
        16_384 + self.revoked.len() * 32
    }
}

impl ConfigChange {
    /// The change from `before` to `next`, with the proof that its block is final.
    pub fn new(before: &InForce, next: &InForce, finality: FinalHeaderProof) -> Self {
        Self {
            config: next.config().clone(),
            revoked: next.revoked_since(before.revocations.count),
            finality,
        }
    }

    /// Checks the change, and returns what is in force from the next height on.
    pub(super) fn prove(&self, anchor: &Anchor) -> Result<InForce, ProofError> {
        let header = self.finality.verify(anchor)?.header;
        let not_included = |what| ProofError::NotIncluded {
            what,
            height: header.height,
        };
        if header.next_config_root == header.config_root || header.next_config_root != self.config.root() {
            return Err(not_included("change of the configuration"));
        }
        // The signers have checked it. But a quorum's nonsense must not harm a verifier.
        self.config
            .check()
            .map_err(|error| ProofError::Inconsistent(error.to_string()))?;
        let before = anchor.config_at(header.height);
        if self.config.epoch != before.epoch {
            return Err(ProofError::Inconsistent(
                "a change cannot begin another epoch".to_owned(),
            ));
        }
        let next = before.followed_by(self.config.clone(), &self.revoked);
        next.ok_or_else(|| not_included("list of revoked keys"))
    }
}
