//! The history of the configuration in memory. One actor alone can add eight epochs a day, so each must be small.

use super::ConfigChange;
use crate::config::NetworkConfig;
use crate::governance::authorities_digest;
use crate::hash::{Digest, Domain};
use crate::in_force::InForce;
use std::sync::Arc;

/// What is in force from a height on.
#[derive(Debug, Clone)]
pub struct Epoch {
    /// First height that is executed under it.
    pub from: u64,
    /// The configuration, and the keys that are revoked.
    pub config: Arc<InForce>,
    /// Commitment to the configuration.
    pub(super) root: Digest,
    /// Commitment to the configuration directly before it. `None` if the caller vouches that no change lies in between.
    pub(super) previous_root: Option<Digest>,
    /// Digest of the actors' authorities and the revoked keys.
    trust: Digest,
    /// How many epochs the anchor knew when it learned this one.
    pub(super) arrival: usize,
    /// Digest of the proposal of the block that made the change, if a proof has shown that this block is final.
    pub proven_proposal: Option<Digest>,
    /// That proof, unless [`Anchor::limit_proofs`](super::Anchor::limit_proofs) has freed it.
    pub proof: Option<Arc<ConfigChange>>,
    /// Encoded size of the proof.
    proof_bytes: usize,
}

impl Epoch {
    /// An epoch that the caller vouches for.
    pub(super) fn trusted(from: u64, in_force: InForce) -> Self {
        Self {
            from,
            root: in_force.root(),
            trust: trust_digest(&in_force),
            config: Arc::new(in_force),
            previous_root: None,
            arrival: 0,
            proven_proposal: None,
            proof: None,
            proof_bytes: 0,
        }
    }

    /// The epoch that a verified change begins.
    pub(super) fn proven(change: &ConfigChange, in_force: InForce) -> Self {
        let header = &change.finality.header;
        Self {
            previous_root: Some(header.config_root),
            proven_proposal: Some(header.proposal),
            proof: Some(Arc::new(change.clone())),
            proof_bytes: borsh::object_length(change).unwrap_or(usize::MAX),
            ..Self::trusted(header.height.saturating_add(1), in_force)
        }
    }

    /// This epoch, as if the caller had vouched for it.
    pub(super) fn into_trusted(self) -> Self {
        Self {
            previous_root: None,
            proven_proposal: None,
            proof: None,
            ..self
        }
    }

    /// Whether both have the same authorities and revoked keys, and so trust the same certificates.
    pub fn trusts_like(&self, other: &Self) -> bool {
        self.trust == other.trust
    }

    /// Whether the change is proven by endorsements of a header above it.
    pub(super) fn is_proven_above(&self) -> bool {
        let change = self.proof.as_ref();
        change.is_some_and(|change| !change.finality.descendants.is_empty())
    }

    /// Whether no change lies between the epoch below and this one.
    pub(super) fn follows(&self, below: &Self) -> bool {
        self.previous_root.is_none_or(|root| root == below.root)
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

/// All known epochs, ordered by height. The first is that of the genesis.
#[derive(Debug)]
pub(super) struct Epochs {
    list: Vec<Epoch>,
    /// Most encoded bytes of all proofs together. With `None` every proof is kept.
    proof_limit: Option<usize>,
}

impl Epochs {
    pub(super) fn new(genesis: Epoch) -> Self {
        Self {
            list: vec![genesis],
            proof_limit: None,
        }
    }

    pub(super) fn as_slice(&self) -> &[Epoch] {
        &self.list
    }

    /// Adds an epoch, unless one is known that begins at its height.
    pub(super) fn insert(&mut self, mut epoch: Epoch) {
        let Err(at) = self.list.binary_search_by_key(&epoch.from, |known| known.from) else {
            return;
        };
        // An epoch that comes from another anchor shares its whole configuration already.
        if let Some(config) = Arc::get_mut(&mut epoch.config) {
            // Compare with both neighbours, because the sender chooses the order of the changes.
            for neighbour in self.list.iter().skip(at.saturating_sub(1)).take(2) {
                config.share_with(&neighbour.config);
            }
        }
        epoch.arrival = self.list.len();
        let has_proof = epoch.proof.is_some();
        self.list.insert(at, epoch);
        if has_proof && let Some(bytes) = self.proof_limit {
            self.limit_proofs(bytes);
        }
    }

    /// See [`Anchor::limit_proofs`](super::Anchor::limit_proofs).
    pub(super) fn limit_proofs(&mut self, bytes: usize) {
        self.proof_limit = Some(bytes);
        let mut room = bytes;
        for epoch in self.list.iter_mut().rev().filter(|epoch| epoch.proof.is_some()) {
            match room.checked_sub(epoch.proof_bytes) {
                Some(left) => room = left,
                None => epoch.proof = None,
            }
        }
    }
}
