//! A peer's endorsement: its signature on the header that it got by executing a block.

use super::executed::Header;
use crate::encoding::{Canonical, Digest, Domain};
use crate::pki::{PublicKey, SigningKey};
use borsh::{BorshDeserialize, BorshSerialize};

/// The message that a peer signs to endorse a block. It states that the peer has executed the ledger up to
/// `height`, and computed `header`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Vote {
    /// Hash of the genesis.
    pub network: Digest,
    /// Height of the block.
    pub height: u64,
    /// Digest of the block's header, which commits to all earlier headers.
    pub header: Digest,
}

impl Canonical for Vote {
    const WHAT: &'static str = "vote";
}

impl Vote {
    /// The vote for a header.
    pub fn of(header: &Header) -> Self {
        Self {
            network: header.network,
            height: header.height,
            header: header.digest(),
        }
    }

    /// Returns the digest that the peer signs.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Endorsement)
    }
}

/// An endorsement: a vote with a peer's signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedVote {
    /// The signed vote's content.
    pub vote: Vote,
    /// The peer's public signing key.
    pub key: PublicKey,
    /// The Ed25519 signature on the vote's digest.
    pub signature: [u8; 64],
}

impl Canonical for SignedVote {
    const WHAT: &'static str = "signed vote";
}

impl SignedVote {
    /// Signs a vote.
    pub fn sign(vote: Vote, key: &SigningKey) -> Self {
        Self {
            vote,
            key: key.public_key(),
            signature: key.sign(&vote.digest()),
        }
    }

    /// Whether the signature is valid for `key`. This does not show that the key is a voter's.
    pub fn is_authentic(&self) -> bool {
        self.key.verifies(&self.vote.digest(), &self.signature)
    }
}
