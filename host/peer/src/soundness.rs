//! Blocks are checked against their endorsements before they are served.

use crate::chain::{ChainError, leader_certificate};
use crate::node::Node;
use crate::proofs::{self, NoProof};
use e2l_execution::check_proposal;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, SignedVote};
use e2l_store::StoreError;

/// Why a block is not served.
#[derive(Debug, thiserror::Error)]
pub enum Unsound {
    /// Its records are not what its endorsers signed.
    #[error("block {height} in this peer's database is damaged: {why}")]
    Damaged {
        /// Its height.
        height: u64,
        /// What does not hold.
        why: String,
    },
    /// It cannot be proven now.
    #[error(transparent)]
    Unproven(NoProof),
}

impl From<NoProof> for Unsound {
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

impl From<ChainError> for Unsound {
    fn from(error: ChainError) -> Self {
        NoProof::from(error).into()
    }
}

impl From<StoreError> for Unsound {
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
            _ => Self::Unproven(NoProof::Store(error)),
        }
    }
}

/// A final block as its endorsers signed it, with the proof; `None` above the newest height.
///
/// # Errors
/// See [`Unsound`].
pub fn sound_block(node: &Node, height: u64) -> Result<Option<(Block, FinalHeaderProof)>, Unsound> {
    let damaged = |why: String| Unsound::Damaged { height, why };
    // The newest view: one that is held longer would not see a repair.
    let view = node.store.view();
    let block = match view.block(height) {
        Ok(Some(block)) => block,
        Ok(None) => return Ok(None),
        Err(error @ StoreError::Read { .. }) if error.is_damage() => return Err(damaged(error.to_string())),
        Err(error) => return Err(error.into()),
    };
    let proof = verified_proof(node, height)?;
    if proof.header != block.header {
        return Err(damaged("its header is not the one that was endorsed".to_owned()));
    }
    if !block.is_complete() {
        return Err(damaged(
            "its content is not what its header commits to".to_owned(),
        ));
    }
    match leader_fault(node, &block)? {
        Some(why) => Err(damaged(why)),
        None => Ok(Some((block, proof))),
    }
}

/// The proof that a height is final, verified.
///
/// # Errors
/// See [`Unsound`].
pub fn verified_proof(node: &Node, height: u64) -> Result<FinalHeaderProof, Unsound> {
    if let Some(proof) = remembered_proof(node, height) {
        return Ok(proof);
    }
    let damaged = |why: String| Unsound::Damaged { height, why };
    let proof = match proofs::final_header(node, height) {
        Err(error @ NoProof::NotEndorsed(_)) if was_proven(node, height) => {
            if !has_sound_votes(node, height)? {
                return Err(damaged("endorsements that made it final are missing".to_owned()));
            }
            // Endorsements of different heights make a block final together, but a proof needs them of one height. That is no damage.
            node.missed_proofs.want(height, height);
            return Err(error.into());
        }
        Err(NoProof::Store(error @ StoreError::Read { .. })) if error.is_damage() => {
            return Err(damaged(error.to_string()));
        }
        other => other?,
    };
    proof
        .verify(&node.anchor)
        .map_err(|error| damaged(error.to_string()))?;
    node.long_proofs.keep(&proof);
    Ok(proof)
}

/// Builds and verifies a proof with the help of cached headers. The search for endorsements stops at the first cached height.
/// So each height is searched only once when blocks are read from the newest down.
fn remembered_proof(node: &Node, height: u64) -> Option<FinalHeaderProof> {
    let cached = node.long_proofs.next_from(height)?;
    let proof = match proofs::final_header_below(node, height, cached) {
        Err(NoProof::NotEndorsed(_)) => proof_through(node, height, cached)?,
        found => found.ok()?,
    };
    // Other voters may count at this height.
    proof.verify(&node.anchor).ok()?;
    if height < cached {
        node.long_proofs.keep(&proof);
    }
    Some(proof)
}

/// Extends the cached proof of the height `cached` down to `height`. Its endorsements are read anew: more may have come, or they may be lost.
fn proof_through(node: &Node, height: u64, cached: u64) -> Option<FinalHeaderProof> {
    let (view, above) = (node.newest().view, node.long_proofs.headers_from(cached)?);
    let endorsed = proofs::final_header(node, above.last()?.height).ok()?;
    let below = (height..cached).map(|height| view.header(height).ok()?);
    let mut headers = below.chain(above.into_iter().map(Some));
    Some(FinalHeaderProof {
        header: headers.next()??,
        descendants: headers.collect::<Option<_>>()?,
        ..endorsed
    })
}

/// Whether a height is final by endorsements that this peer heard, or got since.
fn was_proven(node: &Node, height: u64) -> bool {
    height <= node.with_finality(|finality| finality.final_height()) && !node.missed_proofs.contains(height)
}

/// Whether every stored vote about a height holds, and one of them is this peer's endorsement of the stored header.
fn has_sound_votes(node: &Node, height: u64) -> Result<bool, StoreError> {
    let header = node.store.view().header(height)?.map(|header| header.digest());
    let mut is_endorsed = false;
    for (actor, vote) in node.store.votes(height)? {
        if !vote_holds(node, height, &actor, &vote)? {
            return Ok(false);
        }
        is_endorsed |= actor == node.me.member().actor && Some(vote.vote.header()) == header;
    }
    Ok(is_endorsed)
}

/// Checks a block like [`sound_block`], and every stored vote about its height. This peer stores no vote that does not hold.
///
/// # Errors
/// See [`Unsound`].
pub fn check_block(node: &Node, height: u64) -> Result<Option<Block>, Unsound> {
    let Some((block, _)) = sound_block(node, height)? else {
        return Ok(None);
    };
    for (actor, vote) in node.store.votes(height)? {
        if !vote_holds(node, height, &actor, &vote)? {
            let why = format!("a vote in the name of {actor} does not hold");
            return Err(Unsound::Damaged { height, why });
        }
    }
    Ok(Some(block))
}

/// Whether a vote that is kept about a height is what the actor's peer signed.
///
/// # Errors
/// The store cannot be read.
pub fn vote_holds(node: &Node, height: u64, actor: &str, vote: &SignedVote) -> Result<bool, StoreError> {
    let Some(certificate) = node.endorsers.get(&vote.signature.certificate)? else {
        return Ok(false);
    };
    let signed = node
        .signatures
        .verify(&vote.vote.digest(), &vote.signature, &certificate);
    Ok(vote.vote.height() == height && certificate.member().actor == actor && signed.is_ok())
}

/// What does not hold of the leader's signature, which no root covers. Its certificate is on the ledger since its first
/// proposal at the latest.
///
/// # Errors
/// The store cannot be read.
pub fn leader_fault(node: &Node, block: &Block) -> Result<Option<String>, StoreError> {
    let proposal = &block.proposal;
    let Some(certificate) = leader_certificate(node, proposal)? else {
        let why = "the certificate that its leader signed with is not on the ledger";
        return Ok(Some(why.to_owned()));
    };
    let config = node.anchor.config_at(block.header.height);
    let checked = check_proposal(proposal, &certificate, &node.network, &config, &node.signatures);
    Ok(checked
        .err()
        .map(|error| format!("the leader's signature: {error}")))
}
