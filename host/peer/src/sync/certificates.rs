//! Fetches quorum certificates for blocks that this peer has executed, and halts this peer if a certificate
//! conflicts with its chain.
//!
//! A conflict means that a leader has forked the chain, or that this peer computes wrong results. A single
//! conflicting vote only raises an alarm, because otherwise any voter could halt every peer
//! (docs/decisions/0020-safety-by-counting.md).

use super::Peers;
use super::fetch::{block_of, checked_proof, fetch_proof};
use super::introductions::follow_resume;
use super::links::{BLOCK_TIMEOUT, Fetch, Link};
use super::votes::take_certificate;
use crate::base::Cause;
use crate::chain::final_header;
use crate::evidence::{check_proposals, convict};
use e2l_core::{Verdict, WINDOW};
use e2l_ledger::Block;
use e2l_ledger::proof::{Evidence, FinalHeaderProof};
use e2l_store::StoreError;
use std::sync::Arc;
use std::time::Duration;

/// How long to wait for votes before fetching the quorum certificate from a peer that claims a higher final
/// height.
const VOTE_TIMEOUT: Duration = Duration::from_millis(200);

/// Fetches the quorum certificates whose votes this peer has missed. Runs until the process ends.
pub async fn follow_finality(peers: Arc<Peers>, link: Arc<Link>) {
    loop {
        let known = peers.chain.agreement.final_height();
        let (_, claimed) = peers.contacts.heights(&link.actor);
        if claimed <= known {
            peers.process.tick().await;
            continue;
        }
        tokio::time::sleep(VOTE_TIMEOUT).await;
        if peers.chain.agreement.final_height() == known
            && let Err(error) = fetch_certificates(&peers, &link).await
        {
            tracing::error!(%error, "a quorum certificate cannot be stored");
        }
    }
}

/// Fetches another peer's proofs of the blocks that are executed but not final here. Stops at the first proof
/// that fails.
///
/// # Errors
/// The store cannot be read or written.
pub async fn fetch_certificates(peers: &Peers, link: &Link) -> Result<(), StoreError> {
    let chain = &peers.chain;
    let (known, tip) = (chain.agreement.final_height(), chain.newest().header.height);
    if tip <= known || chain.agreement.is_halted() {
        return Ok(());
    }
    let count = (tip - known).min(WINDOW);
    let Ok(mut replies) = link.fetch(Fetch::Proofs, known + 1, count as u32).await else {
        return Ok(());
    };
    for height in known + 1..=known + count {
        let Ok(Some(reply)) = link.next_block(&mut replies, BLOCK_TIMEOUT).await else {
            break;
        };
        match checked_proof(chain, &reply).await {
            Ok(proof) if proof.header.height == height && take_proof(peers, link, &proof).await? => {}
            _ => break,
        }
    }
    Ok(())
}

/// Watches another peer for a conflicting chain or a resume, until the process ends.
pub async fn watch_for_fork(peers: Arc<Peers>, link: Arc<Link>) {
    let (actor, mut is_proven) = (&link.actor, false);
    let cause = Cause::Conflict(actor.clone());
    loop {
        peers.process.tick().await;
        follow_resume(&peers, &link).await;
        let Some(height) = peers.chain.agreement.conflict(actor) else {
            peers.process.alarms.clear(&cause);
            continue;
        };
        let alarm = format!(
            "the peer of {actor} has endorsed another block at height {height} than this peer has: compare the ledgers with `e2l peer audit`"
        );
        peers.process.alarms.raise(cause.clone(), alarm);
        if !is_proven && let Ok(proof) = fetch_proof(&peers.chain, &link, height).await {
            match take_proof(&peers, &link, &proof).await {
                Ok(fits) => is_proven = !fits,
                Err(error) => tracing::error!(%error, height, "the conflicting blocks cannot be compared"),
            }
        }
    }
}

/// Stores a verified proof from another peer, and reports a conflict. Returns whether the proof fits this
/// peer's chain.
async fn take_proof(peers: &Peers, link: &Link, proof: &FinalHeaderProof) -> Result<bool, StoreError> {
    let chain = &peers.chain;
    take_certificate(peers, proof)?;
    let verdict = chain.agreement.on_proof(proof);
    chain.advance();
    if verdict != Verdict::Conflict {
        return Ok(true);
    }
    let mut rest = proof
        .headers()
        .skip_while(|header| chain.header_at(header.height) == Some(header.digest()));
    let theirs = FinalHeaderProof {
        header: rest.next().unwrap_or(&proof.header).clone(),
        descendants: rest.cloned().collect(),
        signatures: proof.signatures.clone(),
    };
    report_conflict(peers, link, &theirs).await?;
    Ok(false)
}

/// Raises the alarm if this peer has halted, and keeps the evidence. `theirs` proves a block that conflicts
/// with this peer's.
async fn report_conflict(peers: &Peers, link: &Link, theirs: &FinalHeaderProof) -> Result<(), StoreError> {
    let chain = &peers.chain;
    let (actor, height) = (&link.actor, theirs.header.height);
    let alarm = |difference: &str| {
        if chain.agreement.is_halted() {
            let alarm = format!(
                "this peer has halted, because the peer of {actor} proves that another block {height} is final{difference}"
            );
            peers.process.alarms.raise(Cause::Halted, alarm);
        }
    };
    chain.agreement.on_conflict(actor, height);
    alarm("");
    if let Ok(own) = final_header(chain, height) {
        let pieces = Evidence::of_conflict(&own, theirs, &chain.anchor.config_at(height));
        pieces
            .iter()
            .try_for_each(|evidence| convict(&peers.evidence_pool, evidence))?;
    }
    if let Ok((theirs, _)) = block_of(chain, link, height).await
        && let Some(own) = chain.store.view().block(height)?
    {
        alarm(&format!(": {}", first_difference(&own, &theirs)));
        check_proposals(&peers.evidence_pool, &own.proposal, &theirs.proposal)?;
    }
    Ok(())
}

/// Describes the first difference between two blocks of one height.
fn first_difference(own: &Block, theirs: &Block) -> String {
    if own.header.proposal != theirs.header.proposal {
        return "a leader has sent the two peers different proposals".to_owned();
    }
    let both = own.results.iter().zip(&theirs.results).enumerate();
    let differing = both.into_iter().find(|(_, (own, theirs))| own != theirs);
    let Some((index, (own, theirs))) = differing else {
        return "all its results are the same, the state is another".to_owned();
    };
    format!(
        "the first transaction that differs is {} at index {index}: here {} with {} fuel, there {} with {}",
        theirs.id, own.code, own.fuel, theirs.code, theirs.fuel
    )
}
