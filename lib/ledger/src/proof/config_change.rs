//! Configuration changes, and how an [`Anchor`] learns, exports and caches them.

use super::anchor::{Anchor, begun_by};
use super::config_version::ConfigVersion;
use super::error::ProofError;
use super::final_header::{FinalHeaderProof, WINDOW};
use crate::block::SignedProposal;
use crate::config::{InForce, NetworkConfig};
use crate::encoding::{Canonical, Digest, Shared};
use crate::governance::{InvalidResume, Resume};
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof that a block has changed the configuration: the block's header commits to the new configuration, and
/// a quorum of the old configuration's voters has endorsed that header. A verifier [learns](Anchor::learn)
/// the changes in order, and skips none.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ConfigChange {
    /// The configuration from the next height on.
    pub config: NetworkConfig,
    /// The keys that the block has revoked, in order.
    pub revoked: Vec<Digest>,
    /// The block's own quorum certificate. If the block is the base of a resume, it may have none, and the
    /// certificate of the resume's block is used.
    pub finality: FinalHeaderProof,
    /// If `finality` is the quorum certificate of a resume's block, that block's proposal.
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
    fn prove(&self, anchor: &Anchor) -> Result<InForce, ProofError> {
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

    /// Checks that the quorum certificate is for the block of the resume in `proposal`. The block that
    /// changes the configuration must be either that block or the resume's base. `before` is the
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
        // The voters of the newest known configuration must have approved too. Otherwise former actors or
        // revoked keys could roll a verifier back to an old base, or an attacker could forge a base with
        // voters of its own.
        let newest = anchor.newest();
        if newest.epoch < resume.epoch {
            resume.check_approved_under(proposal, &newest)?;
        }
        finality.check_signatures(&next)
    }
}

/// A verified configuration change without its proof. A program caches these for its own next start, and must
/// never accept them from another party.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct KnownChange {
    from: u64,
    /// The new configuration. To save space, an actor's list of authorities is empty if it has not changed.
    /// In a valid configuration the list is never empty.
    config: NetworkConfig,
    /// The keys that were revoked since the previous change, in order.
    revoked: Vec<Digest>,
}

impl KnownChange {
    fn between(below: &InForce, version: &ConfigVersion) -> Self {
        let mut config = version.config.config().clone();
        for actor in &mut config.actors {
            if below
                .actor(&actor.name)
                .is_some_and(|known| known.authorities == actor.authorities)
            {
                actor.authorities = Shared::default();
            }
        }
        Self {
            from: version.from,
            config,
            revoked: version.config.revoked_since(below.revocations.count),
        }
    }

    fn into_config(mut self, below: &InForce) -> Result<InForce, ProofError> {
        for actor in &mut self.config.actors {
            if actor.authorities.is_empty()
                && let Some(known) = below.actor(&actor.name)
            {
                actor.authorities = known.authorities.clone();
            }
        }
        let in_force = below.followed_by(self.config, &self.revoked);
        in_force.ok_or(ProofError::NotIncluded {
            what: "list of revoked keys",
            height: self.from.saturating_sub(1),
        })
    }
}

impl Anchor {
    /// Verifies and learns the next configuration change. A change that is already known is only verified. A
    /// resume drops the changes above its base.
    ///
    /// # Errors
    /// The change's block is not final or does not make this change, an earlier change is missing, or the
    /// change contradicts a known one.
    pub fn learn(&self, change: &ConfigChange) -> Result<(), ProofError> {
        let header = &change.finality.header;
        let from = header.height.saturating_add(1);
        let certificate = (change.finality.clone(), change.resume.clone());
        let version = ConfigVersion::new(from, change.prove(self)?, Some(certificate));
        if self.append(&header.config_root, version) {
            return Ok(());
        }
        Err(ProofError::Inconsistent(format!(
            "block {} changes the configuration in a way that contradicts the known changes",
            header.height
        )))
    }

    /// Returns, in order, the changes that a verifier with only the genesis must learn to check headers up to
    /// `height`. The list ends early at a change that this anchor knows without its proof.
    pub fn changes_up_to(&self, height: u64) -> Vec<ConfigChange> {
        // The finality proof for this height may end with a resume's block, so include that resume's change.
        let resume = (height..=height.saturating_add(WINDOW)).find(|above| self.resumes_at(*above));
        let height = resume.map_or(height, |resume| resume + 1);
        self.read(|versions| {
            let versions = begun_by(versions, height);
            let pairs = versions.iter().zip(versions.iter().skip(1));
            let changes = pairs.map_while(|(before, version)| {
                let (finality, resume) = version.certificate.as_deref()?.clone();
                Some(ConfigChange {
                    resume,
                    ..ConfigChange::new(&before.config, &version.config, finality)
                })
            });
            changes.collect()
        })
    }

    /// Returns all known changes in order, without their proofs.
    pub fn known_changes(&self) -> Vec<KnownChange> {
        let known = |pair: &[ConfigVersion]| KnownChange::between(&pair[0].config, &pair[1]);
        self.versions().windows(2).map(known).collect()
    }

    /// Loads what [`known_changes`](Self::known_changes) has returned for the same genesis, without verifying
    /// it again.
    ///
    /// # Errors
    /// A configuration does not commit to its revoked keys. The changes before it stay learned.
    pub fn restore(&self, changes: Vec<KnownChange>) -> Result<(), ProofError> {
        let mut below = 0;
        for change in changes {
            let from = change.from;
            self.know(from, change.into_config(&self.config_at(below))?);
            below = from;
        }
        Ok(())
    }
}
