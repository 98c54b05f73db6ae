//! The error type of all proofs.

use crate::encoding::Digest;
use crate::governance::InvalidResume;
use crate::pki::{CertificateError, SignatureError};

/// Why a proof fails verification (docs/spec/proofs.md, "Outcomes").
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// The proof is for another network.
    #[error("it is from network {found}, the genesis is that of {expected}: use the genesis it belongs to")]
    OtherNetwork {
        /// Network in the proof.
        found: Digest,
        /// Network of the genesis.
        expected: Digest,
    },
    /// The proof's block was executed under a configuration that the verifier does not know.
    #[error(
        "block {height} was executed under configuration {found}, known for this height is {expected}{}",
        if *.changed_later { ": the changes of the configuration since then are missing" } else { "" }
    )]
    Configuration {
        /// Height of the block.
        height: u64,
        /// The configuration root in the block's header.
        found: Digest,
        /// The configuration root that the verifier knows for that height.
        expected: Digest,
        /// Whether a change that the verifier has not learned yet could explain the mismatch.
        changed_later: bool,
    },
    /// A header does not follow the previous one under the same configuration, or the chain of headers is
    /// longer than [`WINDOW`](super::WINDOW) allows.
    #[error(
        "header {height} does not follow the header below it under the same configuration, within the window"
    )]
    Chain {
        /// Height of the upper header.
        height: u64,
    },
    /// An endorsement is not a voter's valid signature on the header.
    #[error("an endorsement of header {height} is invalid: {why}")]
    Endorsement {
        /// Height of the header.
        height: u64,
        /// Why the endorsement does not count.
        why: String,
    },
    /// Fewer voters have endorsed the header than the finality policy requires.
    #[error(
        "{found} of {voters} actors have endorsed header {height}, the network's policy demands {required}"
    )]
    TooFewEndorsements {
        /// Height of the header.
        height: u64,
        /// Number of valid endorsements.
        found: usize,
        /// Number of endorsements that the policy requires.
        required: usize,
        /// Total number of voters.
        voters: usize,
    },
    /// A resume in the proof is invalid.
    #[error("resume: {0}")]
    Resume(#[from] InvalidResume),
    /// A certificate in the proof is malformed or not trusted.
    #[error("certificate: {0}")]
    Certificate(#[from] CertificateError),
    /// A signature in the proof is invalid.
    #[error("signature of {signer}: {source}")]
    Signature {
        /// The member that should have signed.
        signer: String,
        /// Why the signature is refused.
        source: SignatureError,
    },
    /// A part of the proof does not match the header's commitment.
    #[error("the {what} is not what block {height} commits to")]
    NotIncluded {
        /// The mismatching part, such as "transaction".
        what: &'static str,
        /// Height of the block.
        height: u64,
    },
    /// The proof is about a contract that was not active at its block.
    #[error("no chaincode {name:?} is active at height {height}: the proof cannot be about its log")]
    Chaincode {
        /// The contract's name in the proof.
        name: String,
        /// Height of the proof's block.
        height: u64,
    },
    /// The parts of a proof are about different things.
    #[error("the proof contradicts itself: {0}")]
    Inconsistent(String),
    /// The two messages of a piece of evidence do not contradict each other.
    #[error("the evidence does not convict anybody: {0}")]
    NoContradiction(String),
}

impl ProofError {
    /// Whether the proof might be valid for a verifier that knows a further configuration change or a resume.
    pub fn may_be_outdated(&self) -> bool {
        matches!(
            self,
            Self::Configuration { .. } | Self::Chain { .. } | Self::Endorsement { .. }
        )
    }

    /// Whether the proof is merely inconclusive, not shown to be false: endorsements are missing, or its
    /// configuration is unknown.
    pub fn is_undecided(&self) -> bool {
        matches!(self, Self::TooFewEndorsements { .. } | Self::Configuration { .. })
    }

    pub(crate) fn signature(signer: &crate::Member, source: SignatureError) -> Self {
        Self::Signature {
            signer: signer.to_string(),
            source,
        }
    }
}
