//! An account's part of a time stamp, which covers all accounts and shows none of the others (docs/spec/stamps.md).

use super::proofs::{bytes_of, text_of};
use crate::pricing::daily::DailyAmounts;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{Digest, Domain};
use miniz_oxide::deflate::compress_to_vec_zlib;
use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;

/// The most bytes of a file's unpacked stamps: about a thousand of them.
const MAX_BYTES: usize = 8 << 20;

/// An account's amounts in a Merkle tree.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Leaf {
    /// Keeps its neighbours from guessing the amounts.
    salt: [u8; 16],
    /// The amounts.
    pub amounts: DailyAmounts,
    /// The sibling hashes, from the leaf up.
    path: Vec<Digest>,
}

/// A leaf, with the RFC 3161 token of its tree's root.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Stamp {
    /// The leaf.
    pub leaf: Leaf,
    /// The token.
    pub token: Vec<u8>,
}

/// Sorting the children spares a path the leaf's position, which would count the other customers.
fn node(one: Digest, other: Digest) -> Digest {
    Domain::MerkleNode.hash_pair(&one.min(other), &one.max(other))
}

impl Leaf {
    /// Builds a tree with salts from `random`. Returns its root, which is new each time, and the leaves in their order.
    pub fn tree(amounts: Vec<DailyAmounts>, mut random: impl FnMut() -> [u8; 16]) -> (Digest, Vec<Self>) {
        let mut leaves = Vec::from_iter(amounts.into_iter().map(|amounts| Self {
            salt: random(),
            amounts,
            path: Vec::new(),
        }));
        let mut level = Vec::from_iter(leaves.iter().map(Self::root));
        level.resize_with(leaves.len().next_power_of_two(), || Domain::Value.hash(&random()));
        for depth in 0..level.len().ilog2() {
            for (at, leaf) in leaves.iter_mut().enumerate() {
                leaf.path.push(level[(at >> depth) ^ 1]);
            }
            level = Vec::from_iter(level.as_chunks().0.iter().map(|[one, other]| node(*one, *other)));
        }
        (level[0], leaves)
    }

    /// Returns the root that its path leads to.
    pub fn root(&self) -> Digest {
        let own = Domain::Value.hash_encoded(&(self.salt, &self.amounts));
        self.path.iter().copied().fold(own, node)
    }
}

/// Packs stamps into text. The compression stores each certificate of their tokens once.
pub fn pack(stamps: &[Stamp]) -> String {
    // Writing to memory cannot fail.
    text_of(&compress_to_vec_zlib(
        &borsh::to_vec(stamps).unwrap_or_default(),
        9,
    ))
}

/// Unpacks stamps. Returns `None` if they are malformed or too large.
pub fn unpack(text: &str) -> Option<Vec<Stamp>> {
    borsh::from_slice(&decompress_to_vec_zlib_with_limit(&bytes_of(text)?, MAX_BYTES).ok()?).ok()
}
