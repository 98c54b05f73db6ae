//! How far a peer has gone in ordering, as it tells the others, signed. They show it what it has said when it starts again: if
//! its files know less, they were replaced by older ones. A leader shows the others that a majority has voted for it.

use crate::canonical::Canonical;
use crate::hash::{Digest, Domain};
use crate::signing_key::SigningKey;
use borsh::{BorshDeserialize, BorshSerialize};

/// "In this term I have voted for this leader or followed it, and have confirmed its log up to this entry."
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RaftStanding {
    /// Hash of the genesis.
    pub network: Digest,
    /// Raft id of the peer: one for each disk.
    pub raft_id: u64,
    /// Generation of the peer's Raft log. It starts at 0, and each recovery from a loss begins a higher one.
    pub generation: u64,
    /// The term.
    pub term: u64,
    /// Raft id of the peer that it has voted for or followed in that term; its own if it stood for election.
    pub leader: u64,
    /// The last entry of that leader's own that it has confirmed; 0 for none.
    pub entry: u64,
}

impl Canonical for RaftStanding {
    const WHAT: &'static str = "Raft standing";
}

impl RaftStanding {
    /// What is signed.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::RaftStanding)
    }
}

/// The same with its peer's signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedStanding {
    /// The statement.
    pub standing: RaftStanding,
    /// By the peer's signing key.
    pub signature: [u8; 64],
}

impl Canonical for SignedStanding {
    const WHAT: &'static str = "signed Raft standing";
}

impl SignedStanding {
    /// Signs it.
    pub fn sign(standing: RaftStanding, key: &SigningKey) -> Self {
        let signature = key.sign(&standing.digest());
        Self { standing, signature }
    }
}
