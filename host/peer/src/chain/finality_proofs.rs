//! Proofs that a header is final, made of the stored votes.

use super::executor::ChainError;
use super::{Chain, HeadError};
use e2l_core::WINDOW;
use e2l_ledger::proof::{Anchor, FinalHeaderProof, ProofError};
use e2l_ledger::{Digest, Header, SignedVote, StateKey};
use e2l_store::{LedgerStore, StoreError, View};

/// Why there is no proof.
#[derive(Debug, thiserror::Error)]
pub enum NoProof {
    /// The store.
    #[error(transparent)]
    Store(StoreError),
    /// The execution thread.
    #[error(transparent)]
    Chain(ChainError),
    /// Nothing is found, and nothing says yet that the index is whole.
    #[error(
        "no transaction of that id is found, but since its start this peer has not checked yet that its index lacks \
         none"
    )]
    IndexUnchecked,
    /// Too few endorsements are known here.
    #[error("this peer does not know enough endorsements of height {0} yet")]
    NotEndorsed(u64),
    /// The height does not become final.
    #[error("height {0} is not final yet")]
    NotFinal(u64),
    /// A list of entries is not what the state commits to.
    #[error("the list `{log}` in this peer's database is damaged: {why}")]
    DamagedLog {
        /// Name of the log.
        log: String,
        /// State key of its head.
        key: StateKey,
        /// What does not hold.
        why: String,
    },
    /// A value of the state is not what was executed.
    #[error("this peer's database is damaged, and the peer must restore it: {0}")]
    DamagedState(String),
    /// A header is not the one that the header above it names.
    #[error("the header of block {height} in this peer's database is damaged: {why}")]
    DamagedHeader {
        /// Its height.
        height: u64,
        /// What does not hold.
        why: String,
    },
    /// Where a transaction stands is not where the index says.
    #[error("this peer's index is damaged where it should say where transaction {id} stands: {why}")]
    DamagedIndex {
        /// The transaction.
        id: Digest,
        /// What does not hold.
        why: String,
    },
    /// Nothing stands there.
    #[error("the list has {length} entries: there is none from {from} on to ask for")]
    BeyondEnd {
        /// What was asked for.
        from: u64,
        /// Number of entries.
        length: u64,
    },
    /// All records are sound, and the proof does not hold.
    #[error("this peer cannot prove height {height}: {why}")]
    NotProven {
        /// The height.
        height: u64,
        /// What does not hold.
        why: String,
    },
    /// The record cannot be read.
    #[error(transparent)]
    Head(#[from] HeadError),
    /// The record does not fit its block.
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

/// Why a proof does not hold that was made of records that are sound.
pub fn not_proven(height: u64, error: &ProofError) -> NoProof {
    NoProof::NotProven {
        height,
        why: error.to_string(),
    }
}

/// The verified proof that a height is final.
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
    // Each signature was verified when it came, but the disk may have changed since.
    let proof = find(SignedVote::is_authentic)?.ok_or(NoProof::NotEndorsed(height))?;
    proof
        .verify(&chain.anchor)
        .map_err(|error| not_proven(height, &error))?;
    Ok(proof)
}

/// The shortest proof of a height that the stored votes make, unverified.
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
            // Only a resume can prove a block beyond the window, or a change of the configuration.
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
