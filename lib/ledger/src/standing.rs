//! How far a peer has gone in ordering, as it tells the others, signed. They show it what it has said when it starts again: if
//! its files know less, they were replaced by older ones. A leader shows the others that a majority has voted for it.

use crate::canonical::{Canonical, DecodeError};
use crate::hash::{Digest, Domain};
use crate::proof::Signed;
use crate::signature::{Signature, Signer};
use borsh::{BorshDeserialize, BorshSerialize};

/// "In this term I have voted for this leader or followed it, and have confirmed its log up to this entry."
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RaftStanding {
    /// Hash of the genesis.
    pub network: Digest,
    /// Raft id of the peer: one for each disk.
    pub raft_id: u64,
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
    /// By the peer.
    pub signature: Signature,
}

impl Canonical for SignedStanding {
    const WHAT: &'static str = "signed Raft standing";
}

impl SignedStanding {
    /// Signs it.
    pub fn sign(standing: RaftStanding, signer: &dyn Signer) -> Self {
        let signature = signer.sign(&standing.digest());
        Self { standing, signature }
    }
}

impl Canonical for Signed<RaftStanding> {
    const WHAT: &'static str = "signed Raft standing with its certificate";
}

/// Version 2 of a [`SignedStanding`]. It also says which generation of the peer's Raft log has made the promise.
///
/// Each recovery begins a higher generation. Generation 0 is encoded and signed as version 1, which earlier releases read.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Promise {
    /// The statement.
    pub standing: RaftStanding,
    /// The log's generation. 0 if the peer has never recovered from a loss.
    pub generation: u64,
    /// The peer's signature over [`digest`](Self::digest).
    pub signature: Signature,
}

impl Canonical for Promise {
    const WHAT: &'static str = SignedStanding::WHAT;
    const VERSION: u8 = 2;
}

/// What a [`Promise`] signs: a standing and its generation.
#[derive(BorshSerialize, BorshDeserialize)]
struct Statement(RaftStanding, u64);

impl Canonical for Statement {
    const WHAT: &'static str = RaftStanding::WHAT;
    const VERSION: u8 = Promise::VERSION;
}

fn digest_of(standing: &RaftStanding, generation: u64) -> Digest {
    match generation {
        0 => standing.digest(),
        _ => Statement(standing.clone(), generation).digest_as(Domain::RaftStanding),
    }
}

impl Promise {
    /// Signs a standing, and encodes it in the lowest version that can hold its generation.
    pub fn signed_bytes(standing: RaftStanding, generation: u64, signer: &dyn Signer) -> Vec<u8> {
        if generation == 0 {
            return SignedStanding::sign(standing, signer).encode();
        }
        let signature = signer.sign(&digest_of(&standing, generation));
        Self {
            standing,
            generation,
            signature,
        }
        .encode()
    }

    /// Decodes version 1 or 2. Does not check the signature.
    ///
    /// # Errors
    /// The bytes are not the canonical encoding of either version.
    pub fn read(bytes: &[u8]) -> Result<Self, DecodeError> {
        if bytes.first() != Some(&SignedStanding::VERSION) {
            return Self::decode(bytes);
        }
        let SignedStanding { standing, signature } = SignedStanding::decode(bytes)?;
        Ok(Self {
            standing,
            generation: 0,
            signature,
        })
    }

    /// What is signed.
    pub fn digest(&self) -> Digest {
        digest_of(&self.standing, self.generation)
    }
}
