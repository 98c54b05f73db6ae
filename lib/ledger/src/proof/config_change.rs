use super::{Anchor, FinalHeaderProof, ProofError};
use crate::canonical::Canonical;
use crate::config::NetworkConfig;
use crate::governance::{InvalidResume, Resume};
use crate::hash::Digest;
use crate::in_force::InForce;
use crate::proposal::SignedProposal;
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof that a block changed the configuration: its header names the next one, and a quorum of the one before has signed it.
/// A verifier [learns](Anchor::learn) the changes in order, and skips none.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ConfigChange {
    /// The configuration from the next height on.
    pub config: NetworkConfig,
    /// The keys that the block has revoked, in order.
    pub revoked: Vec<Digest>,
    /// The block's own quorum certificate. The base of a resume may have none, and then has the resume's.
    pub finality: FinalHeaderProof,
    /// The proposal of the resume, if that is the block which `finality` certifies.
    pub resume: Option<SignedProposal>,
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
            resume: None,
        }
    }

    /// Checks the change, and returns what is in force from the next height on.
    pub(super) fn prove(&self, anchor: &Anchor) -> Result<InForce, ProofError> {
        let header = &self.finality.header;
        let before = match self.resume {
            Some(_) => anchor.config_named_by(header)?,
            None => {
                self.finality.verify(anchor)?;
                anchor.config_at(header.height)
            }
        };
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
        let is_resume = self.resume.is_some() && self.finality.descendants.is_empty();
        if self.config.epoch != before.epoch && !is_resume {
            return Err(ProofError::Inconsistent(
                "only a resume can begin another epoch".to_owned(),
            ));
        }
        let next = before.followed_by(self.config.clone(), &self.revoked);
        let next = next.ok_or_else(|| not_included("list of revoked keys"))?;
        if let Some(proposal) = &self.resume {
            self.check_resume(anchor, proposal, if is_resume { &before } else { &next })?;
        }
        Ok(next)
    }

    /// Checks that the certified block is this resume, and that the change's block is that one or its base. `before` is the
    /// configuration after the base.
    fn check_resume(
        &self,
        anchor: &Anchor,
        proposal: &SignedProposal,
        before: &InForce,
    ) -> Result<(), ProofError> {
        let ((resume, next), finality) = (Resume::verify(proposal, before)?, &self.finality);
        let (block, above) = (finality.certified_header(), finality.descendants.len());
        let is_its_block = block.follows(&resume.base)
            && block.proposal == proposal.header.digest()
            && block.next_config_root == next.root();
        if !is_its_block || !(above == 0 || above == 1 && finality.header == resume.base) {
            return Err(InvalidResume::Form.into());
        }
        // Former actors and revoked keys must not take a verifier back. Nor may a base bring the voters that approve it.
        let newest = anchor.newest();
        if newest.epoch < resume.epoch {
            resume.check_approved_under(proposal, &newest)?;
        }
        finality.check_signatures(&next)
    }
}
