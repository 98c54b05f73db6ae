//! Who votes, and how many signatures make a quorum.

use e2l_ledger::{Digest, Policy};
use std::collections::BTreeMap;

/// A voter's signing key, named by the 32 bytes of its public key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(pub Digest);

/// The part of a network's configuration that decides finality.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// 0 at the genesis. Each resume raises it.
    pub epoch: u64,
    /// Each voting actor's key, by the actor's name. There is at least one, and no key occurs twice.
    pub voters: BTreeMap<String, Key>,
    /// The finality policy: how many voters must sign a block. It must require more than half of them.
    pub policy: Policy,
}

impl Configuration {
    /// How many signatures make a block final.
    pub fn quorum(&self) -> usize {
        self.policy.required(self.voters.len())
    }

    /// Returns whether `key` is a voter's signing key.
    pub fn has_key(&self, key: &Key) -> bool {
        self.voters.values().any(|voter| voter == key)
    }
}
