//! Asks the other peers what they were told where somebody's vote differs from this peer's own result, and tells them what
//! this one was told: the two together convict who tells two stories, a leader with proposals as well as a peer with
//! votes.

use crate::evidence::{Told, compare, told};
use crate::links::Link;
use crate::node::Node;
use crate::standpoint::compare_standpoint;
use crate::vote_list::VoteList;
use e2l_client::wire::{FetchProposalReply, FetchProposalRequest};
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, Certificate, DecodeError, Vote};
use e2l_store::StoreError;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::{Code, Status};

/// How often it looks for heights to ask about.
const TICK: Duration = Duration::from_millis(200);
/// Further pause after a question that got no answer.
const RETRY: Duration = Duration::from_millis(500);
/// The pause after a question, as a multiple of the time that it took, for each peer that shares the line.
/// A liar chooses the number and the size of the questions, and all peers ask each other at the same time.
const PAUSE_FACTOR: u32 = 8;

/// Why an answer is of no use.
#[derive(Debug, thiserror::Error)]
enum Useless {
    #[error(transparent)]
    Encoding(#[from] DecodeError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("this process ends")]
    Ending,
}

/// Asks one peer, until the process ends. Finality and the evidence remember a bounded number of heights, so the
/// questions are bounded.
pub async fn inquire(node: Arc<Node>, link: Arc<Link>) {
    let mut asked = BTreeSet::new();
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        // A liar that has gone must not keep this peer busy.
        if !node.heard_peers.is_linked(&link.actor) {
            continue;
        }
        let heights = heights(&node);
        asked.retain(|height| heights.contains(height));
        for height in &heights - &asked {
            let began = Instant::now();
            let is_answered = ask(&node, &link, height).await;
            let sharing = u32::try_from(node.sharing_peers()).unwrap_or(u32::MAX);
            tokio::time::sleep((began.elapsed() * PAUSE_FACTOR).saturating_mul(sharing)).await;
            if !is_answered {
                // Each question reads the store, and this peer may never answer.
                tokio::time::sleep(RETRY).await;
                break;
            }
            asked.insert(height);
        }
    }
}

/// Heights about which peers may have been told different things.
fn heights(node: &Node) -> BTreeSet<u64> {
    let mut heights: BTreeSet<u64> = node.with_finality(|finality| {
        let divergences = finality.divergences().iter();
        divergences.map(|divergence| divergence.height).collect()
    });
    // A liar can convict itself at any height. Nobody can answer for a height that the ledger has not reached.
    let newest = node.newest().header.height;
    heights.extend(
        node.evidence
            .heights()
            .into_iter()
            .filter(|height| *height <= newest),
    );
    heights
}

/// Asks about one height; says whether it was answered for good.
async fn ask(node: &Arc<Node>, link: &Link, height: u64) -> bool {
    let (shared, actor) = (node.clone(), link.actor.clone());
    let known = tokio::task::spawn_blocking(move || votes_to_show(&shared, height)).await;
    let votes = match known {
        Ok(Ok(votes)) => VoteList::of(node).encode(&votes),
        // It is asked about again, when it can be read.
        Ok(Err(_)) | Err(_) => return false,
    };
    let request = FetchProposalRequest { height, votes };
    match link.fetch_proposal(request, node.sharing_peers()).await {
        Ok(reply) => {
            let shared = node.clone();
            let done = tokio::task::spawn_blocking(move || take(&shared, &actor, height, &reply)).await;
            if let Err(why) = done.unwrap_or(Err(Useless::Ending)) {
                tracing::warn!(peer = %link.actor, height, %why, "what a peer was told convicts nobody");
            }
            true
        }
        Err(status) => is_final(&status, link, height),
    }
}

/// The votes that this peer has heard about a height, except those of convicted peers. The evidence against those is passed on anyway.
fn votes_to_show(node: &Node, height: u64) -> Result<Vec<Signed<Vote>>, StoreError> {
    let mut votes = told(node, height)?.map_or_else(Vec::new, |told| told.votes);
    votes.retain(|vote| {
        let signer = Certificate::parse(&vote.certificate);
        signer.is_ok_and(|signer| !node.evidence.convicts_peer_of(&signer.member().actor))
    });
    Ok(votes)
}

fn is_final(status: &Status, link: &Link, height: u64) -> bool {
    if matches!(status.code(), Code::NotFound | Code::Unimplemented) {
        tracing::warn!(peer = %link.actor, height, "a peer cannot show the proposal that it acknowledged");
        return true;
    }
    tracing::debug!(peer = %link.actor, height, status = status.message(), "no answer yet");
    false
}

fn take(node: &Node, actor: &str, height: u64, reply: &FetchProposalReply) -> Result<(), Useless> {
    if let Some(theirs) = &reply.standpoint {
        compare_standpoint(node, actor, theirs)?;
    }
    let proposal = Signed::decode(&reply.proposal)?;
    let votes = VoteList::of(node).decode(&reply.votes)?;
    Ok(compare(node, height, Told { proposal, votes })?)
}
