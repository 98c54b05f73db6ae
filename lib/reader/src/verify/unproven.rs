//! Why an answer is not believed.

use e2l_ledger::DecodeError;
use e2l_ledger::event::EventError;
use e2l_ledger::proof::ProofError;

/// Why an answer proves nothing, or something else than was asked for.
#[derive(Debug, thiserror::Error)]
pub enum Unproven {
    /// The answer is no proof.
    #[error("the peer's answer is not a proof: {0}")]
    Malformed(#[from] DecodeError),
    /// The proof does not hold.
    #[error("the peer's answer is not true, or not proven: {0}")]
    Proof(#[from] ProofError),
    /// A proof of something else than was asked for.
    #[error("the peer proves something else than was asked for: {0}")]
    OtherSubject(String),
    /// An entry is not an event: the log belongs to another contract.
    #[error("a list of events holds something else: {0}")]
    NoEvent(#[from] EventError),
    /// A final block of another chain than the checkpoint: a quorum has signed each.
    #[error(
        "block {height} is not of the chain of your checkpoint at height {checkpoint}: some keys have signed two \
         ledgers, or a resume has abandoned the checkpoint"
    )]
    Fork {
        /// Height of the block, or of the checkpoint that is not there.
        height: u64,
        /// Height of the checkpoint.
        checkpoint: u64,
    },
    /// The reading needs more memory than the read limit, which has so many bytes.
    #[error("the answer needs more memory than the read limit of {} MiB", *.0 as f64 / f64::from(1 << 20))]
    TooLarge(u64),
    /// What was kept has no answer to this.
    #[error("it does not hold {0}")]
    Missing(String),
    /// A part of a log as of an older block than another part.
    #[error(
        "a part of the list comes as of height {shown}, and another came as of height {newest}: what was appended in \
         between would be missing"
    )]
    Older {
        /// Height of the part.
        shown: u64,
        /// Highest that was shown before.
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
    /// Two blocks that do not follow each other, though both are final.
    #[error(
        "block {0} does not follow the block that was shown beside it: the peers show two ledgers, and some keys \
         have signed both, or a resume has abandoned one"
    )]
    Unlinked(u64),
    /// An older ledger than is known.
    #[error("the peer shows the ledger as of height {shown}, and your checkpoint is at height {checkpoint}")]
    Behind {
        /// As of which height.
        shown: u64,
        /// Height of the checkpoint.
        checkpoint: u64,
    },
}
