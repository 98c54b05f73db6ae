//! Builds finality proofs of headers from the stored votes.

use super::Chain;
use super::error::{ChainError, HeadError};
use e2l_core::WINDOW;
use e2l_ledger::proof::{Anchor, FinalHeaderProof, ProofError};
use e2l_ledger::{Digest, Header, SignedVote, StateKey};
use e2l_store::{LedgerStore, StoreError, View};

/// Why this peer cannot build a requested proof.
#[derive(Debug, thiserror::Error)]
pub enum NoProof {
    /// The store failed.
    #[error(transparent)]
    Store(StoreError),
    /// The executor failed.
    #[error(transparent)]
    Chain(ChainError),
    /// The transaction is not found, but the index has not been checked for completeness since the start.
    #[error(
        "no transaction with that id is found, but this peer has not checked yet that its index is complete: try \
         again, or ask another peer"
    )]
    IndexUnchecked,
    /// This peer has too few endorsements of this height.
    #[error("this peer does not know enough endorsements of height {0} yet")]
    NotEndorsed(u64),
    /// This height is not final yet.
    #[error("height {0} is not final yet")]
    NotFinal(u64),
    /// A contract's log does not match the state root.
    #[error("the list `{log}` in this peer's database is damaged: {why}")]
    DamagedLog {
        /// Name of the log.
        log: String,
        /// State key of the record that summarizes the log.
        key: StateKey,
        /// The check that has failed.
        why: String,
    },
    /// A state value differs from the result of execution.
    #[error("this peer's database is damaged, and the peer must restore it: {0}")]
    DamagedState(String),
    /// A header's digest differs from the parent digest in the next header.
    #[error("the header of block {height} in this peer's database is damaged: {why}")]
    DamagedHeader {
        /// The header's height.
        height: u64,
        /// The check that has failed.
        why: String,
    },
    /// The index has a wrong position for a transaction.
    #[error("this peer's index entry for transaction {id} is damaged: {why}")]
    DamagedIndex {
        /// The transaction's id.
        id: Digest,
        /// The check that has failed.
        why: String,
    },
    /// The requested position is beyond the end of the log.
    #[error("the list has {length} entries: position {from} is beyond its end")]
    BeyondEnd {
        /// The requested position.
        from: u64,
        /// The number of entries in the log.
        length: u64,
    },
    /// No record is damaged, but the proof does not verify.
    #[error("this peer cannot prove height {height}: {why}")]
    NotProven {
        /// The height to prove.
        height: u64,
        /// The check that has failed.
        why: String,
    },
    /// The record of a sender's last batch cannot be read.
    #[error(transparent)]
    Head(#[from] HeadError),
    /// A record does not match the transaction that it points to.
    #[error("the record at height {height} index {index} does not fit its block")]
    Inconsistent {
        /// Height of the block.
        height: u64,
        /// Index of the transaction.
        index: u32,
    },
}

impl From<StoreError> for NoProof {
    fn from(error: StoreError) -> Self {
        match error.is_state_damage() {
            true => Self::DamagedState(error.to_string()),
            false => Self::Store(error),
        }
    }
}

impl From<ChainError> for NoProof {
    fn from(error: ChainError) -> Self {
        match error {
            ChainError::Execution(error) if error.is_damage() => Self::DamagedState(error.to_string()),
            error => Self::Chain(error),
        }
    }
}

/// Builds the error for a proof that does not verify although no record is damaged.
pub fn not_proven(height: u64, error: &ProofError) -> NoProof {
    NoProof::NotProven {
        height,
        why: error.to_string(),
    }
}

/// Returns a verified proof that `height` is final.
///
/// # Errors
/// See [`NoProof`].
pub fn final_header(chain: &Chain, height: u64) -> Result<FinalHeaderProof, NoProof> {
    if height == 0 {
        return Ok(FinalHeaderProof::of_genesis(&chain.anchor));
    }
    let view = chain.newest().view;
    let find = |counts| stored_proof(&chain.store, &view, &chain.anchor, height, counts);
    let proof = find(|_| true)?.ok_or(NoProof::NotEndorsed(height))?;
    if proof.verify(&chain.anchor).is_ok() {
        return Ok(proof);
    }
    // A stored vote may have been damaged since it was verified. Retry with only the authentic ones.
    let proof = find(SignedVote::is_authentic)?.ok_or(NoProof::NotEndorsed(height))?;
    proof
        .verify(&chain.anchor)
        .map_err(|error| not_proven(height, &error))?;
    Ok(proof)
}

/// Returns the shortest finality proof of `height` from the stored votes that satisfy `counts`. The proof is
/// not verified.
///
/// # Errors
/// The store cannot be read.
pub fn stored_proof(
    store: &LedgerStore,
    view: &View,
    anchor: &Anchor,
    height: u64,
    counts: fn(&SignedVote) -> bool,
) -> Result<Option<FinalHeaderProof>, StoreError> {
    let read = |height| {
        view.header(height)?
            .ok_or_else(|| StoreError::missing_block(height))
    };
    let (mut header, mut descendants) = (read(height)?, Vec::new());
    for certified in height..=view.height().min(height.saturating_add(WINDOW)) {
        if certified > height {
            // A later block's quorum certificate proves `height` only if the two are less than `WINDOW`
            // blocks apart, with no configuration change in between. The certificate of a resume is the
            // exception.
            let below: &Header = descendants.last().unwrap_or(&header);
            let is_in_reach = certified - height < WINDOW && below.next_config_root == below.config_root;
            if !is_in_reach && !anchor.resumes_at(certified) {
                break;
            }
            descendants.push(read(certified)?);
        }
        let votes = store.votes(certified)?.into_iter().map(|(_, vote)| vote);
        let config = anchor.signers_at(certified);
        let proof = FinalHeaderProof::new(header, descendants, &config, votes.filter(counts));
        if proof.signatures.len() >= config.quorum() {
            return Ok(Some(proof));
        }
        (header, descendants) = (proof.header, proof.descendants);
    }
    Ok(None)
}
