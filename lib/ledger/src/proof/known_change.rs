//! Verified changes of the configuration, in the form in which a program saves them for its next start.

use super::{Anchor, ConfigVersion, ProofError};
use crate::config::NetworkConfig;
use crate::hash::Digest;
use crate::in_force::InForce;
use crate::shared::Shared;
use borsh::{BorshDeserialize, BorshSerialize};

/// A verified configuration change without its proof. A program caches these for its own next start, and must
/// never accept them from another party.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct KnownChange {
    from: u64,
    /// An empty list of authorities means that they have not changed. No valid configuration has such a list.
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
