//! Verifies stored blocks against their endorsements before they are served.

use super::Chain;
use super::error::ChainError;
use super::finality_proofs::{NoProof, final_header};
use super::proposals::leader_certificate;
use e2l_execution::check_proposal;
use e2l_ledger::governance::Resume;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, NetworkConfig, SignedVote};
use e2l_store::StoreError;

/// Why a stored block cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum BlockReadError {
    /// The stored block differs from what its endorsers signed.
    #[error("block {height} in this peer's database is damaged: {why}")]
    Damaged {
        /// The block's height.
        height: u64,
        /// The check that has failed.
        why: String,
    },
    /// The block cannot be proven now.
    #[error(transparent)]
    Unproven(NoProof),
}

impl From<NoProof> for BlockReadError {
    fn from(error: NoProof) -> Self {
        match error {
            NoProof::Store(error) => error.into(),
            NoProof::Inconsistent { height, .. } => Self::Damaged {
                height,
                why: error.to_string(),
            },
            other => Self::Unproven(other),
        }
    }
}

impl From<ChainError> for BlockReadError {
    fn from(error: ChainError) -> Self {
        NoProof::from(error).into()
    }
}

impl From<StoreError> for BlockReadError {
    fn from(error: StoreError) -> Self {
        match (error.damaged_height(), &error) {
            (
                Some(height),
                StoreError::Corrupt {
                    column, record, why, ..
                },
            ) => Self::Damaged {
                height,
                why: format!("{column} record `{record}`: {why}"),
            },
            _ => Self::Unproven(error.into()),
        }
    }
}

/// Reads a final block, verifies it against its endorsements, and returns it with its finality proof. Returns
/// `None` above the newest height.
///
/// # Errors
/// See [`BlockReadError`].
pub fn verified_block(
    chain: &Chain,
    height: u64,
) -> Result<Option<(Block, FinalHeaderProof)>, BlockReadError> {
    let damaged = |why: String| BlockReadError::Damaged { height, why };
    // Take a fresh view: an older one would not see a repair.
    let view = chain.store.view();
    let block = match view.block(height) {
        Ok(Some(block)) => block,
        Ok(None) => return Ok(None),
        Err(error @ StoreError::Read { .. }) if error.is_damage() => return Err(damaged(error.to_string())),
        Err(error) => return Err(error.into()),
    };
    let proof = verified_proof(chain, height)?;
    if proof.header != block.header {
        return Err(damaged("its header is not the one that was endorsed".to_owned()));
    }
    if !block.is_complete() {
        return Err(damaged(
            "its content is not what its header commits to".to_owned(),
        ));
    }
    match leader_fault(chain, &block)? {
        Some(why) => Err(damaged(why)),
        None => Ok(Some((block, proof))),
    }
}

/// Returns a verified proof that `height` is final. Missing or invalid endorsements of a final block count as
/// damage.
///
/// # Errors
/// See [`BlockReadError`].
pub fn verified_proof(chain: &Chain, height: u64) -> Result<FinalHeaderProof, BlockReadError> {
    let damaged = |why: String| BlockReadError::Damaged { height, why };
    // Read the final height before searching for the proof. Otherwise a block that becomes final just after a
    // failed search would look damaged.
    let is_final = height <= chain.agreement.final_height();
    final_header(chain, height).map_err(|error| match error {
        NoProof::NotEndorsed(_) if is_final => {
            damaged("endorsements that made it final are missing".to_owned())
        }
        NoProof::NotProven { why, .. } => damaged(why),
        NoProof::Store(error @ StoreError::Read { .. }) if error.is_damage() => damaged(error.to_string()),
        error => error.into(),
    })
}

/// Verifies a block like [`verified_block`], and also every stored vote of its height. Only valid votes are
/// stored, so an invalid one is damage.
///
/// # Errors
/// See [`BlockReadError`].
pub fn check_block(chain: &Chain, height: u64) -> Result<Option<Block>, BlockReadError> {
    let Some((block, _)) = verified_block(chain, height)? else {
        return Ok(None);
    };
    for (actor, vote) in chain.store.votes(height)? {
        if !is_valid_vote(chain, height, &actor, &vote) {
            let why = format!("a stored vote in the name of {actor} is invalid");
            return Err(BlockReadError::Damaged { height, why });
        }
    }
    Ok(Some(block))
}

/// Returns whether a stored vote is for `height` and was signed by a peer of `actor`.
pub fn is_valid_vote(chain: &Chain, height: u64, actor: &str, vote: &SignedVote) -> bool {
    let has_key = |config: &NetworkConfig| {
        config
            .voter_with(&vote.key)
            .is_some_and(|voter| voter.name == actor)
    };
    // If a vote arrived before its block, it was checked against an earlier configuration. So accept the
    // actor's key from any configuration.
    let is_actors = has_key(&chain.anchor.signers_at(height))
        || chain
            .anchor
            .versions()
            .iter()
            .any(|version| has_key(&version.config));
    (vote.vote.network, vote.vote.height) == (chain.network, height) && is_actors && vote.is_authentic()
}

/// Verifies the leader's signature on a block, because no Merkle root covers that signature. Returns the
/// fault, if any. A leader's first block proposal must have put its certificate on the ledger.
///
/// # Errors
/// The store cannot be read.
pub fn leader_fault(chain: &Chain, block: &Block) -> Result<Option<String>, StoreError> {
    let proposal = &block.proposal;
    if proposal.is_resume() {
        return Ok(Resume::of(proposal)
            .err()
            .map(|error| format!("its resume: {error}")));
    }
    let Some(certificate) = leader_certificate(chain, proposal)? else {
        let why = "the certificate that its leader signed with is not on the ledger";
        return Ok(Some(why.to_owned()));
    };
    let config = chain.anchor.config_at(block.header.height);
    let checked = check_proposal(proposal, &certificate, &chain.network, &config, &chain.signatures);
    Ok(checked
        .err()
        .map(|error| format!("the leader's signature: {error}")))
}
