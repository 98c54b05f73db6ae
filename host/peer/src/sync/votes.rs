//! Handles other peers' votes: verifies them, checks them for contradictions, stores them, and only then
//! counts them.

use super::Peers;
use crate::chain::Chain;
use crate::evidence::check_vote;
use bytes::Bytes;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Canonical, DecodeError, Digest, SignedVote};
use e2l_store::{ActorVote, StoreError};

/// Most votes in one message.
pub const MAX_VOTES: usize = 1024;
/// Most votes that are stored before the lock is released again.
const AT_ONCE: usize = 32;
/// Votes are stored up to this many heights above the newest executed block. If this peer is further behind,
/// it fetches quorum certificates instead.
const AHEAD: u64 = 1024;

/// Why a message's votes are refused. None of its remaining votes is counted.
#[derive(Debug, thiserror::Error)]
pub enum VotesError {
    /// A vote cannot be decoded.
    #[error(transparent)]
    Encoding(#[from] DecodeError),
    /// A vote's signature is invalid.
    #[error("the signature of the vote for height {0} does not match")]
    Signature(u64),
    /// A vote is for another network.
    #[error("a vote is for network {0}")]
    OtherNetwork(Digest),
    /// The message has too many votes.
    #[error("{0} votes in one message, at most {MAX_VOTES} are accepted")]
    TooMany(usize),
    /// The votes cannot be stored.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Verifies, stores and counts the votes that another peer has sent: the sender's own votes, or those of a
/// quorum certificate.
///
/// A vote is ignored if it is too far ahead, or if its key belongs to no known voter. An unknown key is no
/// error, because the sender may have executed more configuration changes than this peer.
///
/// # Errors
/// The first vote that is refused. Some of the earlier ones may have been counted.
pub fn take_votes(peers: &Peers, votes: &[Bytes]) -> Result<(), VotesError> {
    let chain = &peers.chain;
    if votes.len() > MAX_VOTES {
        return Err(VotesError::TooMany(votes.len()));
    }
    let horizon = chain.newest().header.height.saturating_add(AHEAD);
    for some in votes.chunks(AT_ONCE) {
        let mut verified = Vec::with_capacity(some.len());
        for bytes in some {
            let vote = verify(chain, bytes)?;
            let config = chain.anchor.signers_at(vote.vote.height);
            if let Some(voter) = config.voter_with(&vote.key)
                && vote.vote.height <= horizon
            {
                verified.push((voter.name.clone(), vote));
            }
        }
        keep(peers, &verified, false)?;
    }
    Ok(())
}

/// Handles another peer's copy of this peer's newest vote. If the vote is for a higher block than the signer
/// file records, this peer runs on an old copy of its files, and halts. Anything else is ignored.
pub fn take_own_vote(chain: &Chain, bytes: &[u8]) {
    if let Ok(vote) = verify(chain, bytes)
        && vote.key == chain.agreement.key().public_key()
    {
        chain.agreement.on_vote(&vote);
        chain.advance();
    }
}

fn verify(chain: &Chain, bytes: &[u8]) -> Result<SignedVote, VotesError> {
    let vote = SignedVote::decode(bytes)?;
    if vote.vote.network != chain.network {
        return Err(VotesError::OtherNetwork(vote.vote.network));
    }
    match vote.is_authentic() {
        true => Ok(vote),
        false => Err(VotesError::Signature(vote.vote.height)),
    }
}

/// Stores and counts the votes of a verified proof, so that this peer can prove its blocks to others.
///
/// # Errors
/// The store cannot be read or written.
pub fn take_certificate(peers: &Peers, proof: &FinalHeaderProof) -> Result<(), StoreError> {
    keep(
        peers,
        &proof.votes(&peers.chain.anchor.signers_at(proof.certified_header().height)),
        true,
    )
}

/// Stores and counts verified votes. A quorum certificate's votes are always stored, even if their signers
/// have reached the limit of conflicting votes.
fn keep(peers: &Peers, votes: &[ActorVote], is_certificate: bool) -> Result<(), StoreError> {
    let chain = &peers.chain;
    let keeping = peers.storing_votes.lock();
    let mut kept = Vec::with_capacity(votes.len());
    for vote in votes {
        if check_vote(&peers.evidence_pool, vote, &kept)? || is_certificate {
            kept.push(vote.clone());
        }
    }
    if !kept.is_empty() {
        chain.store.save_votes(&kept)?;
    }
    drop(keeping);
    for (_, vote) in &kept {
        chain.agreement.on_vote(vote);
    }
    chain.advance();
    Ok(())
}
