//! Merkle proofs of inclusion and absence in the state map.

use crate::encoding::{Digest, Domain};
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof that a [`MerkleMap`](crate::MerkleMap) holds a certain value under a key, or that the key is absent.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct MapProof {
    /// The sibling hashes on the key's path, from the root down.
    pub siblings: Vec<Digest>,
    /// For an absent key: the leaf at which its path ends, as hashed key and value digest. `None` if the key
    /// is present, or its path ends in an empty subtree.
    pub other: Option<(Digest, Digest)>,
}

impl MapProof {
    /// Whether the map with this `root` holds the value digest `value` under the hashed `key`. `None` checks
    /// that the key is absent.
    pub fn verify(&self, root: &Digest, key: &Digest, value: Option<&Digest>) -> bool {
        if self.siblings.len() > 256 {
            return false;
        }
        let end = match (value, &self.other) {
            (Some(value), None) => Domain::MapLeaf.hash_pair(key, value),
            (None, None) => Digest::ZERO,
            (None, Some((other, value))) if self.is_neighbour(key, other) => {
                Domain::MapLeaf.hash_pair(other, value)
            }
            _ => return false,
        };
        let beside = self.siblings.iter().enumerate().rev();
        let found = beside.fold(end, |below, (depth, sibling)| {
            if bit(key, depth) {
                Domain::MapNode.hash_pair(sibling, &below)
            } else {
                Domain::MapNode.hash_pair(&below, sibling)
            }
        });
        found == *root
    }

    /// Whether `other` is a different key that shares `key`'s path down to the proof's depth.
    fn is_neighbour(&self, key: &Digest, other: &Digest) -> bool {
        other != key && (0..self.siblings.len()).all(|depth| bit(key, depth) == bit(other, depth))
    }
}

fn bit(key: &Digest, depth: usize) -> bool {
    key.0[depth / 8] & (0x80 >> (depth % 8)) != 0
}
