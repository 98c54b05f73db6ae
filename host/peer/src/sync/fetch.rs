//! Fetches single blocks and proofs from other peers, and verifies them.

use super::Peers;
use super::hedged::hedged_request;
use super::links::{BLOCK_TIMEOUT, Fetch, Link};
use crate::base::off_workers;
use crate::chain::{Chain, check_certificates, check_signer_was_known, leader_fault};
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Canonical, Digest};
use e2l_transport::wire::GetBlockReply;
use std::sync::Arc;

/// Fetches a block with its proof from any peer but `except`, and returns the first valid reply.
///
/// # Errors
/// No peer sends the block. The message lists each peer's error.
pub async fn fetch_block(
    peers: &Peers,
    except: Option<&Arc<Link>>,
    height: u64,
) -> Result<(Arc<Link>, Block, FinalHeaderProof), String> {
    let ask = |link: Arc<Link>| async move {
        match block_of(&peers.chain, &link, height).await {
            Ok((block, proof)) => Ok((link, block, proof)),
            Err(why) => Err(format!("{}: {why}", link.actor)),
        }
    };
    let mut sources = peers.links.quickest_first();
    sources.retain(|link| except.is_none_or(|except| !Arc::ptr_eq(link, except)));
    let found = hedged_request(sources, || peers.links.pause_before_another_copy(), ask).await;
    found.map_err(|errors| errors.join("; "))
}

/// Fetches a block with its proof from one peer.
///
/// # Errors
/// The peer sends no valid block of that height.
pub async fn block_of(chain: &Chain, link: &Link, height: u64) -> Result<(Block, FinalHeaderProof), String> {
    let reply = fetch_one(link, Fetch::Blocks, height).await?;
    let (block, proof) = checked_block(chain, &reply).await?;
    if block.header.height != height {
        return Err(format!("it sent block {}", block.header.height));
    }
    // No proof covers the leader's signature, so check it here. For a block that is still to be executed, the
    // executor checks it.
    if height <= chain.newest().header.height {
        if let Some(why) = leader_fault(chain, &block).map_err(|error| error.to_string())? {
            return Err(why);
        }
        off_workers(check_signer_was_known(chain, &block.proposal, &link.actor)).await?;
    }
    Ok((block, proof))
}

/// Fetches and verifies one peer's proof that `height` is final. The block itself is not fetched, because any
/// member can make a block large.
///
/// # Errors
/// The peer sends no valid proof of that height.
pub async fn fetch_proof(chain: &Chain, link: &Link, height: u64) -> Result<FinalHeaderProof, String> {
    let reply = fetch_one(link, Fetch::Proofs, height).await?;
    let proof = checked_proof(chain, &reply).await?;
    if proof.header.height != height {
        return Err(format!("it sent the proof of block {}", proof.header.height));
    }
    Ok(proof)
}

/// Fetches one peer's unverified reply for `height`.
///
/// # Errors
/// The peer sends no reply.
pub async fn fetch_one(link: &Link, what: Fetch, height: u64) -> Result<GetBlockReply, String> {
    let replies = link.fetch(what, height, 1).await;
    let mut replies = replies.map_err(|status| status.message().to_owned())?;
    let reply = link.next_block(&mut replies, BLOCK_TIMEOUT).await?;
    reply.ok_or_else(|| "it has no such block".to_owned())
}

/// Verifies the proof in a reply. This peer must know the configuration of its height.
///
/// # Errors
/// The proof is not valid.
pub async fn checked_proof(chain: &Chain, reply: &GetBlockReply) -> Result<FinalHeaderProof, String> {
    off_workers(async {
        let proof = FinalHeaderProof::decode(&reply.finality).map_err(|error| error.to_string())?;
        proof.verify(&chain.anchor).map_err(|error| error.to_string())?;
        Ok(proof)
    })
    .await
}

/// Decodes the block in a reply, and returns it with its verified proof.
///
/// # Errors
/// The proof is invalid, or the block does not match it.
pub async fn checked_block(
    chain: &Chain,
    reply: &GetBlockReply,
) -> Result<(Block, FinalHeaderProof), String> {
    let proof = checked_proof(chain, reply).await?;
    let block = off_workers(async { endorsed_block(&reply.block, proof.header.digest()) }).await?;
    Ok((block, proof))
}

/// Decodes a block whose header must have the digest `header`.
///
/// # Errors
/// The block has another header, or its content does not match the header.
pub fn endorsed_block(bytes: &[u8], header: Digest) -> Result<Block, String> {
    let block = Block::decode(bytes).map_err(|error| error.to_string())?;
    check_certificates(block.proposal.certificates.len(), block.proposal.envelopes.len())?;
    // `is_complete` does not check the calls of refused envelopes. Execution depends on those calls too, so
    // check them here.
    let has_refused_calls = || {
        block
            .outcomes()
            .all(|outcome| !outcome.refused || outcome.envelope.is_consistent())
    };
    if block.header.digest() == header && block.is_complete() && has_refused_calls() {
        return Ok(block);
    }
    Err(format!(
        "block {} is not the one that its endorsers signed",
        block.header.height
    ))
}
