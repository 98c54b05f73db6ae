//! A height's configuration together with its revoked keys. Certificates are checked against this pair, never
//! against a configuration alone, so that no caller can forget the revocations.

use super::network::NetworkConfig;
use crate::encoding::Digest;
use crate::pki::Certificate;
use std::collections::BTreeSet;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// A set of revoked keys, each with its position in the order of revocation. Cheap to clone, because clones
/// share the sorted chunks that hold the keys.
#[derive(Debug, Clone, Default)]
struct RevokedKeys {
    /// Chunks of consecutively revoked keys, each sorted by key. Each chunk is at least twice as long as the
    /// next, so the number of chunks is logarithmic.
    runs: Vec<Arc<[(Digest, u64)]>>,
}

impl RevokedKeys {
    fn contains(&self, key: &Digest) -> bool {
        let mut runs = self.runs.iter();
        runs.any(|run| run.binary_search_by_key(key, |(known, _)| *known).is_ok())
    }

    fn push(&mut self, key: Digest, number: u64) {
        let mut run = vec![(key, number)];
        while let Some(last) = self.runs.pop_if(|last| last.len() < 2 * run.len()) {
            run.extend(last.iter().copied());
        }
        run.sort_unstable();
        self.runs.push(run.into());
    }

    fn since(&self, number: u64) -> Vec<Digest> {
        let all = self.runs.iter().flat_map(|run| run.iter());
        let mut found: Vec<(u64, Digest)> = all
            .filter(|(_, own)| *own >= number)
            .map(|(key, own)| (*own, *key))
            .collect();
        found.sort_unstable();
        found.into_iter().map(|(_, key)| key).collect()
    }
}

/// The configuration that applies at a height, with all keys that are revoked by then. Dereferences to
/// [`NetworkConfig`].
#[derive(Debug, Clone)]
pub struct InForce {
    config: NetworkConfig,
    revoked: RevokedKeys,
}

impl InForce {
    /// Wraps a network's first configuration, in which no key is revoked.
    pub fn at_first(config: NetworkConfig) -> Self {
        Self {
            config,
            revoked: RevokedKeys::default(),
        }
    }

    /// Advances to a later configuration. `revoked` lists, in order, the keys that were revoked in between.
    /// Returns `None` if `config` does not commit to that list.
    pub fn followed_by(&self, config: NetworkConfig, revoked: &[Digest]) -> Option<Self> {
        let mut next = self.clone();
        for key in revoked {
            next.revoke_one(*key);
        }
        let same = next.config.revocations == config.revocations;
        next.config = config;
        same.then_some(next)
    }

    /// Saves memory by sharing the large fields that are equal in `other`.
    pub(crate) fn share_with(&mut self, other: &Self) {
        for actor in &mut self.config.actors {
            if let Some(known) = other.actor(&actor.name) {
                actor.authorities.share_with(&known.authorities);
            }
        }
        self.executables.share_with(&other.executables);
        self.labels.share_with(&other.labels);
        if self.revocations == other.revocations {
            self.revoked = other.revoked.clone();
        }
    }

    /// Returns the configuration without the revoked keys.
    pub fn config(&self) -> &NetworkConfig {
        &self.config
    }

    /// Whether a certificate's key is revoked.
    pub fn revokes(&self, certificate: &Certificate) -> bool {
        self.revokes_key(&certificate.key_digest())
    }

    /// Whether the key with this digest is revoked.
    pub fn revokes_key(&self, key: &Digest) -> bool {
        self.revoked.contains(key)
    }

    /// Revokes the keys with these digests, in ascending order. Keys that are revoked already are skipped.
    pub fn revoke(&mut self, keys: &BTreeSet<Digest>) {
        for key in keys {
            if !self.revoked.contains(key) {
                self.revoke_one(*key);
            }
        }
    }

    fn revoke_one(&mut self, key: Digest) {
        let revocations = &mut self.config.revocations;
        self.revoked.push(key, revocations.count);
        *revocations = revocations.with(&key);
    }

    /// Returns the revoked keys after the first `count`, in order of revocation.
    pub fn revoked_since(&self, count: u64) -> Vec<Digest> {
        if count >= self.revocations.count {
            return Vec::new();
        }
        self.revoked.since(count)
    }
}

impl Deref for InForce {
    type Target = NetworkConfig;

    fn deref(&self) -> &NetworkConfig {
        &self.config
    }
}

/// Do not change `revocations` through this: use [`InForce::revoke`].
impl DerefMut for InForce {
    fn deref_mut(&mut self) -> &mut NetworkConfig {
        &mut self.config
    }
}

/// Comparing the configurations is enough, since they commit to the revoked keys.
impl PartialEq for InForce {
    fn eq(&self, other: &Self) -> bool {
        self.config == other.config
    }
}

impl Eq for InForce {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encoding::Domain;
    use borsh::BorshDeserialize;

    fn key(number: u64) -> Digest {
        Domain::PublicKey.hash(&number.to_le_bytes())
    }

    #[test]
    fn equal_revoked_keys_are_shared_and_others_are_not() {
        let empty = NetworkConfig::deserialize_reader(&mut std::io::repeat(0)).unwrap();
        let [mut one, equal, other] = [1, 1, 2].map(|number| {
            let mut in_force = InForce::at_first(empty.clone());
            in_force.revoke(&[key(number)].into());
            in_force
        });
        one.share_with(&equal);
        one.share_with(&other);
        assert!(Arc::ptr_eq(&one.revoked.runs[0], &equal.revoked.runs[0]));
    }

    #[test]
    fn revoked_keys_are_found_kept_in_order_and_in_few_runs() {
        let mut revoked = RevokedKeys::default();
        for number in 0..1000 {
            assert!(!revoked.contains(&key(number)));
            let before = revoked.clone();
            revoked.push(key(number), number);
            assert!(revoked.contains(&key(number)) && !before.contains(&key(number)));
        }
        let in_order: Vec<Digest> = (990..1000).map(key).collect();
        assert_eq!(revoked.since(990), in_order);
        assert_eq!(revoked.since(0).len(), 1000);
        assert!(revoked.runs.len() <= 10, "{}", revoked.runs.len());
    }
}
