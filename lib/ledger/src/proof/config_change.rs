use super::{Anchor, FinalHeaderProof, ProofError};
use crate::canonical::Canonical;
use crate::config::NetworkConfig;
use crate::governance::{InvalidResume, Resume};
use crate::hash::Digest;
use crate::in_force::InForce;
use crate::proposal::SignedProposal;
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof that a block has changed the configuration: its header commits to the next configuration, and a
/// quorum of the previous one has endorsed it. A verifier [learns](Anchor::learn) the changes in order, and
/// skips none.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ConfigChange {
    /// The configuration from the next height on.
    pub config: NetworkConfig,
    /// The keys that the block has revoked, in order.
    pub revoked: Vec<Digest>,
    /// The block's own quorum certificate. The base of a resume may lack one, and then uses the resume's.
    pub finality: FinalHeaderProof,
    /// The resume's block proposal, if the block that `finality` certifies is a resume.
    pub resume: Option<SignedProposal>,
}

impl Canonical for ConfigChange {
    const WHAT: &'static str = "proof of a change of the configuration";

    fn size_hint(&self) -> usize {
        16_384 + self.revoked.len() * 32
    }
}

impl ConfigChange {
    /// Builds the proof of the change from `before` to `next`, given the finality proof of its block.
    pub fn new(before: &InForce, next: &InForce, finality: FinalHeaderProof) -> Self {
        Self {
            config: next.config().clone(),
            revoked: next.revoked_since(before.revocations.count),
            finality,
            resume: None,
        }
    }

    /// Verifies the change, and returns the configuration that applies from the next height on.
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
        // The endorsers have validated the configuration, but a dishonest quorum must not be able to give a
        // verifier an invalid one.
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

    /// Checks that the certified block is the resume in `proposal`, and that the changing block is that
    /// resume or its base. `before` is the configuration after the base.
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
        // The newest known voters must have approved too. Otherwise former actors or revoked keys could roll
        // a verifier back, or a forged base could introduce the voters that approve it.
        let newest = anchor.newest();
        if newest.epoch < resume.epoch {
            resume.check_approved_under(proposal, &newest)?;
        }
        finality.check_signatures(&next)
    }
}
