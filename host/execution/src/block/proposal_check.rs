//! Decides whether an ordered block proposal becomes a block. The checks are deterministic, so all peers
//! agree.

use crate::block::signatures::SignatureCache;
use e2l_ledger::{
    Certificate, CertificateError, Digest, InForce, NetworkConfig, ProposalError, QuotaUse, SignatureError,
    SignedProposal, StateKey,
};
use e2l_store::{StoreError, View};

/// The facts about the last block that the next block proposal is checked against.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChainTip {
    /// Height of the last block.
    pub height: u64,
    /// Digest of the last block's proposal, or of the genesis at height 0.
    pub proposal: Digest,
    /// Time of the last block, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Whether a preparation is under way, which permits empty blocks: see [`is_preparing`].
    pub preparing: bool,
    /// How much of its quota the next proposal's leader has used, as of the last block.
    pub leader: QuotaUse,
}

/// Whether the state says that a preparation is under way.
///
/// # Errors
/// The store cannot be read.
pub fn is_preparing(view: &View) -> Result<bool, StoreError> {
    Ok(view.get(&StateKey::preparations())?.is_some())
}

/// Why a block proposal is void: Raft has ordered it, but it yields no block.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VoidProposal {
    /// The proposal includes certificates of its leader, but is not signed with the first of those
    /// certificates.
    #[error("it is not signed with the first certificate of its leader that it brings")]
    OtherCertificate,
    /// The proposal is for another network, its Merkle roots are wrong, or it exceeds a limit.
    #[error(transparent)]
    Content(#[from] ProposalError),
    /// The leader's certificate is neither on the ledger nor in the proposal.
    #[error("certificate {0} of the proposal's leader is not known")]
    UnknownCertificate(Digest),
    /// The leader's certificate is not acceptable.
    #[error("the leader's certificate: {0}")]
    Certificate(#[from] CertificateError),
    /// The signer is not a voting peer, or not the leader that the header names.
    #[error("the proposal names {named} as leader and is signed by {signer}: only a voting peer may propose")]
    NotLeader {
        /// Member in the header.
        named: String,
        /// Member of the certificate.
        signer: String,
    },
    /// The leader's signature is invalid.
    #[error("the leader's signature: {0}")]
    Signature(#[from] SignatureError),
    /// The proposal does not follow the last block.
    #[error("it proposes height {found} on {previous}, the chain stands at height {height} on {tip}")]
    Chain {
        /// Height in the header.
        found: u64,
        /// Digest of the previous proposal, according to the header.
        previous: Digest,
        /// Height of the last block.
        height: u64,
        /// Digest of the last block's proposal.
        tip: Digest,
    },
    /// The proposal has no envelopes, and no preparation needs a block.
    #[error("it is empty, and no preparation is under way that needs a block")]
    Empty,
    /// The leader has used up its daily quota, which is charged for each refused envelope and certificate
    /// that it proposes.
    #[error(
        "its leader, {0}, has had so much ordered that was refused that it proposes nothing more today: see what its peer does"
    )]
    LeaderOverQuota(String),
    /// The proposal's time is before the last block's.
    #[error("its time {found} lies before that of the block below, {tip}")]
    Time {
        /// Time in the header.
        found: i64,
        /// Time of the last block.
        tip: i64,
    },
}

/// Checks a block proposal's content, leader and signature: everything that does not depend on the last
/// block.
///
/// # Errors
/// The first rule that the proposal breaks.
pub fn check_proposal(
    proposal: &SignedProposal,
    certificate: &Certificate,
    network: &Digest,
    config: &InForce,
    signatures: &SignatureCache,
) -> Result<(), VoidProposal> {
    let header = &proposal.header;
    let signer = certificate.member();
    if *signer != header.leader || !config.is_voting_peer(signer) {
        return Err(VoidProposal::NotLeader {
            named: header.leader.to_string(),
            signer: signer.to_string(),
        });
    }
    certificate.check(config, header.time_nano)?;
    proposal.check(network, &config.limits)?;
    signatures.verify(&header.digest(), &proposal.signature, certificate)?;
    // If the proposal includes certificates of its leader, the first must be the signer's. Otherwise a leader
    // could sign one header with two keys, and peers would record different keys in their states.
    let mut brought = proposal
        .certificates
        .iter()
        .filter_map(|der| Certificate::parse(der).ok());
    match brought.find(|brought| brought.member() == signer) {
        Some(first) if first.digest() != certificate.digest() => Err(VoidProposal::OtherCertificate),
        _ => Ok(()),
    }
}

/// Checks that a block proposal follows the last block.
///
/// # Errors
/// Its height or previous proposal is wrong, its time is before the last block's, it is needlessly empty, or
/// its leader is over quota.
pub fn check_chain(
    proposal: &SignedProposal,
    tip: &ChainTip,
    config: &NetworkConfig,
) -> Result<(), VoidProposal> {
    let header = &proposal.header;
    if header.height != tip.height + 1 || header.previous != tip.proposal {
        return Err(VoidProposal::Chain {
            found: header.height,
            previous: header.previous,
            height: tip.height,
            tip: tip.proposal,
        });
    }
    if proposal.envelopes.is_empty() && !tip.preparing {
        return Err(VoidProposal::Empty);
    }
    if !tip
        .leader
        .may_propose(config.limits.actor_daily_bytes, header.time_nano)
    {
        return Err(VoidProposal::LeaderOverQuota(header.leader.to_string()));
    }
    if header.time_nano < tip.time_nano {
        return Err(VoidProposal::Time {
            found: header.time_nano,
            tip: tip.time_nano,
        });
    }
    Ok(())
}
