//! Fetches single blocks and proofs from other peers, and checks what they send.

use crate::first_good::first_good;
use crate::links::{BLOCK_TIMEOUT, Fetch, Link, Links};
use crate::lookahead::check_certificates;
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::signer_history::check_signer_was_known;
use crate::soundness::leader_fault;
use e2l_client::wire::GetBlockReply;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Canonical, Digest};
use std::sync::Arc;

/// Fetches a block with its proof. The first valid answer is used. `except` is not asked.
///
/// # Errors
/// No peer sends it. The message lists each peer's error.
pub(crate) async fn fetch_block(
    node: &Node,
    links: &Links,
    except: Option<&Arc<Link>>,
    height: u64,
) -> Result<(Arc<Link>, Block, FinalHeaderProof), String> {
    let ask = |link: Arc<Link>| async move {
        match block_of(node, &link, height).await {
            Ok((block, proof)) => Ok((link, block, proof)),
            Err(why) => Err(format!("{}: {why}", link.actor)),
        }
    };
    let mut sources = links.quickest_first();
    sources.retain(|link| except.is_none_or(|except| !Arc::ptr_eq(link, except)));
    let found = first_good(sources, || links.pause_before_another_copy(), ask).await;
    found.map_err(|said| said.join("; "))
}

/// Fetches a block with its proof from one peer.
///
/// # Errors
/// The peer sends no valid block of that height.
pub(crate) async fn block_of(
    node: &Node,
    link: &Link,
    height: u64,
) -> Result<(Block, FinalHeaderProof), String> {
    let reply = fetch_one(link, Fetch::Blocks, height).await?;
    let (block, proof) = checked_block(node, &reply).await?;
    if block.header.height != height {
        return Err(format!("it sent block {}", block.header.height));
    }
    // No proof covers the leader's signature. If the block is still to be executed, the chain checks it.
    if height <= node.newest().header.height {
        if let Some(why) = leader_fault(node, &block).map_err(|error| error.to_string())? {
            return Err(why);
        }
        off_workers(check_signer_was_known(node, &block.proposal, &link.actor)).await?;
    }
    Ok((block, proof))
}

/// A peer's verified proof that a height is final. The block is left out, because any member can make it large.
///
/// # Errors
/// The peer sends no valid proof of that height.
pub(crate) async fn fetch_proof(node: &Node, link: &Link, height: u64) -> Result<FinalHeaderProof, String> {
    let reply = fetch_one(link, Fetch::Proofs, height).await?;
    let proof = checked_proof(node, &reply).await?;
    if proof.header.height != height {
        return Err(format!("it sent the proof of block {}", proof.header.height));
    }
    Ok(proof)
}

/// One answer of a peer about a height.
///
/// # Errors
/// It sends none.
pub(crate) async fn fetch_one(link: &Link, what: Fetch, height: u64) -> Result<GetBlockReply, String> {
    let replies = link.fetch(what, height, 1).await;
    let mut replies = replies.map_err(|status| status.message().to_owned())?;
    let reply = link.next_block(&mut replies, BLOCK_TIMEOUT).await?;
    reply.ok_or_else(|| "it has no such block".to_owned())
}

/// Verifies the proof in a reply. This peer must know the configuration of its height.
///
/// # Errors
/// The proof is not valid.
pub(crate) async fn checked_proof(node: &Node, reply: &GetBlockReply) -> Result<FinalHeaderProof, String> {
    off_workers(async {
        let proof = FinalHeaderProof::decode(&reply.finality).map_err(|error| error.to_string())?;
        proof.verify(&node.anchor).map_err(|error| error.to_string())?;
        Ok(proof)
    })
    .await
}

/// The block in a reply, with its verified proof.
///
/// # Errors
/// The proof is invalid, or the block does not match it.
pub(crate) async fn checked_block(
    node: &Node,
    reply: &GetBlockReply,
) -> Result<(Block, FinalHeaderProof), String> {
    let proof = checked_proof(node, reply).await?;
    let block = off_workers(async { endorsed_block(&reply.block, proof.header.digest()) }).await?;
    Ok((block, proof))
}

/// Decodes a block that must have this header.
///
/// # Errors
/// It has another, or its content is not what the header commits to.
pub(crate) fn endorsed_block(bytes: &[u8], header: Digest) -> Result<Block, String> {
    let block = Block::decode(bytes).map_err(|error| error.to_string())?;
    check_certificates(block.proposal.certificates.len(), block.proposal.envelopes.len())?;
    // `is_complete` skips the calls of refused envelopes, but execution depends on them too.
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
