//! The error type of verification.

use e2l_ledger::DecodeError;
use e2l_ledger::event::EventError;
use e2l_ledger::proof::ProofError;

/// Why a source's answer fails verification.
#[derive(Debug, thiserror::Error)]
pub enum Unproven {
    /// The answer cannot be decoded as a proof.
    #[error("the peer's answer is not a proof: {0}")]
    Malformed(#[from] DecodeError),
    /// The proof is invalid.
    #[error("the peer's answer is not true, or not proven: {0}")]
    Proof(#[from] ProofError),
    /// The proof is valid, but does not answer the request.
    #[error("the peer's proof does not match the request; it proves {0}")]
    OtherSubject(String),
    /// A log entry is not an event, so the log does not belong to the events contract.
    #[error("a log entry is not an event: {0}")]
    NoEvent(#[from] EventError),
    /// A final block belongs to a different chain than the checkpoint: a quorum has signed both chains.
    #[error(
        "block {height} is not of the chain of your checkpoint at height {checkpoint}: some keys have signed two \
         ledgers, or a resume has abandoned the checkpoint"
    )]
    Fork {
        /// Height at which the chains were found to differ.
        height: u64,
        /// Height of the checkpoint.
        checkpoint: u64,
    },
    /// The read needs more memory than the read limit, which is given in bytes.
    #[error("the answer needs more memory than the read limit of {} MiB", *.0 as f64 / f64::from(1 << 20))]
    TooLarge(u64),
    /// The source, such as a file of recorded answers, lacks the named item.
    #[error("the proofs do not include {0}")]
    Missing(String),
    /// Log entries are proven at an older block than an earlier answer was, so newer entries could be
    /// missing.
    #[error(
        "the peer answers as of height {shown}, but height {newest} is needed: what was appended in \
         between would be missing"
    )]
    Older {
        /// Height of the block at which the entries are proven.
        shown: u64,
        /// The lowest acceptable height.
        newest: u64,
    },
    /// The answer is outdated: the reader already knows a newer final block.
    #[error("its proof is for block {shown}, but block {known} is final already")]
    Outdated {
        /// Height of the answer.
        shown: u64,
        /// Height that is known to be final.
        known: u64,
    },
    /// The final block at this height is not hash-linked to the final block just above or below it.
    #[error(
        "block {0} does not follow the block that was shown beside it: the peers show two ledgers, and some keys \
         have signed both, or a resume has abandoned one"
    )]
    Unlinked(u64),
    /// The peer's newest block is older than the checkpoint.
    #[error("the peer shows the ledger as of height {shown}, and your checkpoint is at height {checkpoint}")]
    Behind {
        /// Height of the peer's newest block.
        shown: u64,
        /// Height of the checkpoint.
        checkpoint: u64,
    },
}
