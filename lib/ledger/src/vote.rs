//! A peer's signed statement about the header that it got by executing a height.

use crate::canonical::Canonical;
use crate::hash::{Digest, Domain};
use crate::signature::{Signature, Signer};
use borsh::{BorshDeserialize, BorshSerialize};

/// "I executed the ledger up to this height and got this header."
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Endorsement {
    /// Hash of the genesis.
    pub network: Digest,
    /// Height.
    pub height: u64,
    /// Digest of the header; through its chain, of all below.
    pub header: Digest,
}

/// What a peer signs.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
pub enum Vote {
    /// An endorsement.
    Endorsement(Endorsement) = 1,
}

impl Canonical for Endorsement {
    const WHAT: &'static str = "endorsement";
}

impl Vote {
    fn endorsement(&self) -> &Endorsement {
        let Self::Endorsement(endorsement) = self;
        endorsement
    }

    /// The network it is for.
    pub fn network(&self) -> &Digest {
        &self.endorsement().network
    }

    /// The height it is about.
    pub fn height(&self) -> u64 {
        self.endorsement().height
    }

    /// Digest of the endorsed header.
    pub fn header(&self) -> Digest {
        self.endorsement().header
    }

    /// What is signed.
    pub fn digest(&self) -> Digest {
        self.endorsement().digest_as(Domain::Endorsement)
    }
}

/// A vote with its peer's signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedVote {
    /// The statement.
    pub vote: Vote,
    /// By the peer.
    pub signature: Signature,
}

impl Canonical for SignedVote {
    const WHAT: &'static str = "signed vote";
}

impl SignedVote {
    /// Signs a vote.
    pub fn sign(vote: Vote, signer: &dyn Signer) -> Self {
        let signature = signer.sign(&vote.digest());
        Self { vote, signature }
    }
}
