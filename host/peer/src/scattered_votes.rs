//! Collects endorsements for a height that no single peer can prove.
//!
//! Endorsements of different heights make a block final, but a proof needs them all of one height. After outages each honest peer may lack
//! the other's endorsement of the only height that a liar has endorsed. Each peer has stored its own, so it is asked for that.

use crate::catch_up::keep_endorsements;
use crate::links::{Link, Links};
use crate::node::Node;
use crate::proofs::{counts_at, endorsements};
use e2l_client::wire::{FetchProposalRequest, Standpoint};
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Canonical, Certificate, Endorsement, SignedVote, Vote};
use e2l_store::StoreError;
use futures::future::try_join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Longest wait for all answers of one peer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How many heights are searched. It is more than can wait to be final.
const SEARCHED: usize = 8192;

/// Asks every peer for its own endorsements of the heights that could prove this one.
///
/// # Errors
/// The store cannot be read or written.
pub async fn collect_endorsements(node: &Arc<Node>, links: &Links, height: u64) -> Result<(), StoreError> {
    let reader = node.clone();
    let heights = tokio::task::spawn_blocking(move || first_endorsed(&reader, height)).await;
    // The search is cut off only when the process ends.
    let heights = heights.unwrap_or(Ok(BTreeSet::new()))?;
    let mut links = links.all();
    links.retain(|link| node.heard_peers.is_linked(&link.actor));
    let asked = links.iter().map(|link| async {
        tokio::time::timeout(TIMEOUT, ask(node, link, &heights))
            .await
            .unwrap_or(Ok(()))
    });
    try_join_all(asked).await.map(drop)
}

/// Returns `from`, and the height of each voter's first stored endorsement at or above it.
/// An endorsement counts only if the configuration at `from` knows its authority.
fn first_endorsed(node: &Node, from: u64) -> Result<BTreeSet<u64>, StoreError> {
    let (config, view) = (node.anchor.config_at(from), node.newest().view);
    let mut missing: BTreeSet<&String> = config.voters().map(|(actor, _)| &actor.name).collect();
    let mut heights = BTreeSet::from([from]);
    for height in (from..=view.height()).take(SEARCHED) {
        if missing.is_empty() {
            break;
        }
        // Signatures are costly, so look at the names first.
        if node
            .store
            .votes(height)?
            .iter()
            .any(|(actor, _)| missing.contains(actor))
            && let Some(header) = view.header(height)?
        {
            for (actor, (_, certificate)) in endorsements(node, height, &header.digest())? {
                if certificate.check_issued(&config).is_ok() && missing.remove(&actor) {
                    heights.insert(height);
                }
            }
        }
    }
    Ok(heights)
}

async fn ask(node: &Node, link: &Link, heights: &BTreeSet<u64>) -> Result<(), StoreError> {
    for &height in heights {
        let request = FetchProposalRequest {
            height,
            votes: Vec::new(),
        };
        let Ok(reply) = link.fetch_proposal(request, 1).await else {
            break;
        };
        if let Some(standpoint) = reply.standpoint {
            keep(node, &link.actor, height, &standpoint)?;
        }
    }
    Ok(())
}

/// Stores an actor's endorsement, if it is of this peer's header and would count in a proof.
fn keep(node: &Node, actor: &str, height: u64, theirs: &Standpoint) -> Result<(), StoreError> {
    let view = node.newest().view;
    let (Some(header), Ok(vote), Ok(certificate)) = (
        view.header(height)?,
        SignedVote::decode(&theirs.endorsement),
        Certificate::parse(&theirs.certificate),
    ) else {
        return Ok(());
    };
    let expected = Vote::Endorsement(Endorsement {
        network: node.network,
        height,
        header: header.digest(),
    });
    let counts = vote.vote == expected
        && certificate.member().actor == actor
        && node.anchor.config_at(height).is_voting_peer(certificate.member())
        && counts_at(&node.anchor, &view, height)?(&certificate)
        && node
            .signatures
            .verify(&expected.digest(), &vote.signature, &certificate)
            .is_ok();
    if !counts {
        return Ok(());
    }
    let partial = FinalHeaderProof {
        header,
        descendants: Vec::new(),
        endorsements: vec![vote],
        certificates: vec![certificate.der().to_vec()],
    };
    keep_endorsements(node, &partial)
}
