use super::{Anchor, FinalHeaderProof, ProofError};
use crate::block::Header;
use crate::canonical::Canonical;
use crate::config::NetworkConfig;
use crate::hash::Digest;
use crate::in_force::InForce;
use crate::quorum::Quorum;
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// Proof that a block changed the configuration: its header names the next height's, and a quorum of a configuration that
/// the verifier knows has endorsed it, or a header above. That need not be the configuration before: changes may be skipped.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ConfigChange {
    /// The configuration from the next height on.
    pub config: NetworkConfig,
    /// Keys that were revoked since the configuration that the verifier knows, in order.
    pub revoked: Vec<Digest>,
    /// That the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for ConfigChange {
    const WHAT: &'static str = "proof of a change of the configuration";

    fn size_hint(&self) -> usize {
        16_384 + self.revoked.len() * 32
    }
}

impl ConfigChange {
    /// The change to `next` for somebody who knows `known`, by the proof that its block is final. `known` may be older than the configuration
    /// before.
    pub fn new(known: &InForce, next: &InForce, mut finality: FinalHeaderProof) -> Self {
        // Those whose endorsements do not count by what is known voted later, or had other certificates then.
        if !finality.descendants.is_empty() || finality.header.config_root != known.root() {
            finality.retain_counted(&judge(known, next, &finality));
        }
        Self {
            config: next.config().clone(),
            revoked: next.revoked_since(known.revocations.count),
            finality,
        }
    }

    /// Leaves out the revoked keys that `anchor` knows already. The sender may have made this proof for an earlier configuration.
    pub fn without_known_keys(mut self, anchor: &Anchor) -> Self {
        let known = anchor.config_at(self.finality.header.height).revocations.count;
        let new = usize::try_from(self.config.revocations.count.saturating_sub(known)).unwrap_or(usize::MAX);
        self.revoked.drain(..self.revoked.len().saturating_sub(new));
        self
    }

    /// Checks the change against what is known of the heights below. Returns the header of the block that made it.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<Header, ProofError> {
        self.prove(anchor).map(|_| self.finality.header.clone())
    }

    /// Checks the change, and returns the configuration that is in force from the next height on.
    pub(super) fn prove(&self, anchor: &Anchor) -> Result<InForce, ProofError> {
        let header = &self.finality.header;
        anchor.check_network(header)?;
        anchor.check_pins(&self.finality)?;
        anchor.check_may_change(header.height)?;
        let known = anchor.epoch_at(header.height);
        let not_included = |what| ProofError::NotIncluded {
            what,
            height: header.height,
        };
        if header.next_config_root == header.config_root || header.next_config_root != self.config.root() {
            return Err(not_included("change of the configuration"));
        }
        // The endorsers have checked it; a verifier must not come to harm by a quorum's nonsense either.
        self.config
            .check()
            .map_err(|error| ProofError::Inconsistent(error.to_string()))?;
        let next = known.config.followed_by(self.config.clone(), &self.revoked);
        let next = next.ok_or_else(|| not_included("list of revoked keys"))?;
        let endorsed = self.finality.check_chain()?;
        let judged = self.check_endorsed(anchor, &known.config, &next, endorsed);
        if header.config_root != known.root && judged.is_err() {
            // Somebody who votes there may be unknown here.
            return Err(ProofError::Configuration {
                height: header.height,
                found: header.config_root,
                expected: known.root,
                changed_later: true,
            });
        }
        judged?;
        Ok(next)
    }

    /// Whether enough of those who are known to vote have endorsed a header: the one that makes the change, or one above.
    fn check_endorsed(
        &self,
        anchor: &Anchor,
        known: &InForce,
        next: &InForce,
        endorsed: &Header,
    ) -> Result<(), ProofError> {
        let header = &self.finality.header;
        let judge = judge(known, next, &self.finality);
        let time_floor = anchor.time_floor(header.height);
        let endorsed_by = self
            .finality
            .check_endorsements([&judge; 2], endorsed, time_floor)?;
        self.finality.check_quorum(&judge, &endorsed_by, || {
            match endorsed.next_config_root == header.next_config_root {
                true => Ok(Arc::new(next.clone())),
                false => anchor.config_after(endorsed),
            }
        })
    }
}

/// The configuration and the revoked keys by which the endorsers of a change are judged.
///
/// A key may endorse the block that revokes it, and none above. A proof that skips changes does not show which block has revoked a key, so
/// usually none of its keys count. They do count if a voter is gone, because the skipped changes may be provable only after this one.
/// That does not help a forger, who could simply leave the revocations out.
fn judge(known: &InForce, next: &InForce, finality: &FinalHeaderProof) -> InForce {
    let skips = finality.header.config_root != known.root();
    if finality.descendants.is_empty() && (!skips || Quorum::of(known).loses_voter(&Quorum::of(next))) {
        return known.clone();
    }
    known.with_revoked_of(next)
}
