//! Catches up with the other peers by fetching their final blocks and executing them.

use super::Peers;
use super::certificates::fetch_certificates;
use super::fetch::{checked_block, fetch_block};
use super::links::{BLOCK_TIMEOUT, Fetch, Link};
use super::votes::take_certificate;
use crate::chain::ordered_at;
use crate::chain::{Chain, ChainError};
use e2l_consensus::OrderedAt;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Digest};
use e2l_transport::wire::GetBlockReply;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Streaming;

/// Most blocks in one request.
const PAGE: u32 = 256;

/// During a long fetch, the progress is logged after this many blocks.
const LOG_EVERY: u64 = 1024;
/// Longest total wait for one peer's blocks. Then the next peer is asked, so that a slow sender cannot stall
/// this peer.
const TURN: Duration = Duration::from_secs(20);

/// Fetches and executes final blocks up to `height`, and returns that block's position in the Raft log.
///
/// Asks the other peers in turn while any of them has more. If this peer's store or execution engine fails,
/// the peer stops.
///
/// # Errors
/// No peer proves the next block, or the last block's header digest is not `expected`.
pub async fn catch_up(peers: &Arc<Peers>, height: u64, expected: Digest) -> Result<OrderedAt, String> {
    let chain = &peers.chain;
    while chain.newest().header.height < height {
        let (before, mut errors) = (chain.newest().header.height, Vec::new());
        for link in peers.links.quickest_first() {
            let fetched = fetch_up_to(peers, &link, Some(height)).await.map_err(|error| {
                peers
                    .process
                    .shutdown
                    .request(format!("a fetched block cannot be executed: {error}"));
                error.to_string()
            })?;
            errors.extend(fetched.err().map(|why| format!("{}: {why}", link.actor)));
        }
        let reached = chain.newest().header.height;
        if reached == before {
            return Err(format!(
                "no peer proves block {} ({})",
                reached + 1,
                errors.join("; ")
            ));
        }
        tracing::info!(reached, height, "catching up");
    }
    let found = chain.header_at(height).unwrap_or_default();
    if found != expected {
        return Err(format!("its header is {found}, the pointer names {expected}"));
    }
    let proposal = chain
        .newest()
        .view
        .proposal_statement(height)
        .map_err(|error| error.to_string())?;
    let proposal = proposal.ok_or("the genesis has no proposal")?;
    Ok(ordered_at(&chain.anchor, &proposal.header))
}

/// The next block of a requested page: from the peer that was asked, or from another peer that was faster.
enum Next {
    OfPage(Block, FinalHeaderProof),
    Overtaken(Block, FinalHeaderProof),
    /// The page has ended.
    End,
}

/// Waits for the next block of a page, and also asks the other peers if it does not arrive soon.
async fn next_block(
    peers: &Peers,
    link: &Arc<Link>,
    blocks: &mut Streaming<GetBlockReply>,
) -> Result<Next, String> {
    let of_page = async {
        let Some(reply) = link.next_block(blocks, BLOCK_TIMEOUT).await? else {
            return Ok(Next::End);
        };
        let (block, proof) = checked_block(&peers.chain, &reply).await?;
        Ok(Next::OfPage(block, proof))
    };
    let of_others = async {
        loop {
            peers.links.pause_before_another_copy().await;
            let height = peers.chain.newest().header.height + 1;
            if let Ok((_, block, proof)) = fetch_block(peers, Some(link), height).await {
                return Next::Overtaken(block, proof);
            }
        }
    };
    tokio::select! {
        next = of_page => next,
        next = of_others => Ok(next),
    }
}

/// Fetches and executes one peer's blocks up to the height `target`. The inner error describes a failure of
/// that peer.
///
/// Without a target, it stops after the first page that is not full. Waiting for an empty page could take for
/// ever on a busy ledger.
pub async fn fetch_up_to(
    peers: &Arc<Peers>,
    link: &Arc<Link>,
    target: Option<u64>,
) -> Result<Result<(), String>, ChainError> {
    let chain = &peers.chain;
    let (height, _fetching) = (target.unwrap_or(u64::MAX), peers.links.begin_fetch());
    let mut time_left = TURN;
    while chain.newest().header.height < height {
        let asked = Instant::now();
        // Fetch missing quorum certificates first. Even a fetched block must wait if too many blocks are not
        // final, or if a configuration change is not final.
        fetch_certificates(peers, link).await?;
        let from = chain.newest().header.height + 1;
        let mut blocks = match link.fetch(Fetch::Blocks, from, PAGE).await {
            Ok(blocks) => blocks,
            Err(status) => return Ok(Err(status.message().to_owned())),
        };
        time_left = time_left.saturating_sub(asked.elapsed());
        let mut taken = 0;
        loop {
            let began = Instant::now();
            let next = next_block(peers, link, &mut blocks).await;
            time_left = time_left.saturating_sub(began.elapsed());
            let (block, proof, is_overtaken) = match next {
                Ok(Next::OfPage(block, _)) if block.header.height != from + u64::from(taken) => {
                    return Ok(Err(format!("it sent block {} out of order", block.header.height)));
                }
                Ok(Next::OfPage(block, _)) if conflicts(chain, &block) => {
                    chain.agreement.on_conflict(&link.actor, block.header.height - 1);
                    return Ok(Err(format!(
                        "its block {} continues another chain",
                        block.header.height
                    )));
                }
                Ok(Next::OfPage(block, proof)) => (block, proof, false),
                Ok(Next::Overtaken(block, proof)) => (block, proof, true),
                Ok(Next::End) => break,
                Err(why) => return Ok(Err(why)),
            };
            if block.header.height > height {
                break;
            }
            take_certificate(peers, &proof)?;
            taken += 1;
            let fetched = block.header.height;
            match peers.executor.import(block, Some(proof)).await {
                Err(ChainError::Foreign { height, why }) => return Ok(Err(format!("block {height}: {why}"))),
                imported => imported?,
            }
            if fetched.is_multiple_of(LOG_EVERY) {
                tracing::info!(height = fetched, "fetching blocks");
            }
            if is_overtaken {
                return Ok(Err("others send blocks sooner".to_owned()));
            }
            // Check the time limit only after a block has arrived. Otherwise, on a slow link, every peer's
            // time could run out before its first block.
            if time_left.is_zero() {
                return Ok(Err("its blocks come slowly".to_owned()));
            }
        }
        if target.is_none() && taken < PAGE {
            break;
        }
        if taken == 0 {
            return Ok(Err(format!("it has no block {from} yet")));
        }
    }
    Ok(Ok(()))
}

/// Returns whether `block`'s parent differs from this peer's block at that height. `block` must be above the
/// genesis.
fn conflicts(chain: &Chain, block: &Block) -> bool {
    let parent = chain.header_at(block.header.height - 1);
    parent.is_some_and(|parent| parent != block.header.previous)
}
