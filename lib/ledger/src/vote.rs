//! A peer's endorsement: its signature on the header that it got by executing a block.

use crate::block::Header;
use crate::canonical::Canonical;
use crate::hash::{Digest, Domain};
use crate::signing_key::{PublicKey, SigningKey};
use borsh::{BorshDeserialize, BorshSerialize};

/// "I executed the ledger up to this height and got this header."
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Vote {
    /// Hash of the genesis.
    pub network: Digest,
    /// Height of the block.
    pub height: u64,
    /// Digest of its header, which commits to all headers below.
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

    /// What is signed.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Endorsement)
    }
}

/// A vote with its signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedVote {
    /// The statement.
    pub vote: Vote,
    /// The signer.
    pub key: PublicKey,
    /// Ed25519, over the vote's digest.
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

    /// Whether its key has signed it. This does not say that the key is a voter's.
    pub fn is_authentic(&self) -> bool {
        self.key.verifies(&self.vote.digest(), &self.signature)
    }
}
