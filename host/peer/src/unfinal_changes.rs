//! Makes changes of the configuration final that this peer has executed without hearing the votes of that time.
//!
//! A change is proven by the configuration before it. So a vote with a certificate of a newer authority does not make it final: an actor
//! could otherwise leave a final change that nobody can prove. A peer that was away may hear only such votes. It asks the others for the
//! proof of the change.

use crate::alarms::Cause;
use crate::catch_up::keep_endorsements;
use crate::config_changes::{MOST_CHANGES_SENT, final_change, is_under_earlier_authorities};
use crate::finality::Finality;
use crate::links::{Link, Links};
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::proofs::NoProof;
use e2l_ledger::proof::ConfigChange;
use e2l_ledger::{Canonical, Certificate};
use e2l_store::StoreError;
use futures::future::join_all;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long a change may wait for votes before the others are asked.
const PAUSE: Duration = Duration::from_secs(1);

/// Heights above the final one whose blocks change the configuration, ascending.
pub fn unfinal_changes(node: &Node, final_height: u64) -> impl Iterator<Item = u64> + use<> {
    // This runs for every vote, so skip copying the epochs when all changes are final.
    let epochs = match node.anchor.newest_from() > final_height.saturating_add(1) {
        true => node.anchor.epochs(),
        false => Vec::new(),
    };
    let heights = epochs.into_iter().map(|epoch| epoch.from.saturating_sub(1));
    heights.filter(move |height| *height > final_height)
}

/// The lowest unfinal change without a proof, at or below the last change of a voter's authorities. It must not become final yet.
///
/// Endorsements of different heights usually add up, because each honest peer has endorsed all those heights. That proves no change if a
/// peer has signed the higher one with its new authority.
pub fn first_unprovable(node: &Node, final_height: u64) -> Option<u64> {
    needing_proof(node, final_height).find(|height| !has_proof(node, *height))
}

/// The executed changes above the final height, up to the last change of a voter's authorities.
fn needing_proof(node: &Node, final_height: u64) -> impl Iterator<Item = u64> + use<> {
    let executed =
        unfinal_changes(node, final_height).take_while(|height| *height <= node.newest().header.height);
    let changes: Vec<u64> = executed.collect();
    let last = changes
        .iter()
        .rposition(|height| changes_authorities(node, *height));
    changes.into_iter().take(last.map_or(0, |last| last + 1))
}

/// Whether the block of this height gives a voter other authorities.
fn changes_authorities(node: &Node, height: u64) -> bool {
    let [before, after] = [height, height + 1].map(|height| node.anchor.config_at(height));
    before.voters().any(|(voter, _)| {
        after
            .actor(&voter.name)
            .is_some_and(|next| next.authorities != voter.authorities)
    })
}

/// Whether the stored endorsements prove a change to somebody who knows the configuration before it.
fn has_proof(node: &Node, height: u64) -> bool {
    if node.change_proofs.end_of(height).is_some() {
        return true;
    }
    let began = Instant::now();
    let is_proven = match final_change(node, height) {
        Ok(proof) => is_under_earlier_authorities(node, &proof),
        // What cannot be read is damage, and is repaired elsewhere.
        Err(error) => !matches!(error, NoProof::NotEndorsed(_)),
    };
    if !is_proven {
        node.change_proofs.searched(began, Instant::now());
    }
    is_proven
}

/// Runs until the process ends.
pub async fn finalize_changes(node: Arc<Node>, links: Arc<Links>) {
    let final_height = || node.with_finality(Finality::final_height);
    let mut known = final_height();
    loop {
        tokio::time::sleep(PAUSE).await;
        let change = unfinal_changes(&node, known).next();
        let change = change.filter(|height| *height <= node.newest().header.height);
        if change.is_some() && final_height() == known && !node.is_halted() {
            count_known_proofs(&node);
            report_missing_proof(&node);
            learn_from_all(&node, &links, known).await;
        }
        known = final_height();
        if change.is_some_and(|height| height <= known) {
            node.alarms.clear(&Cause::UnprovenChange);
            // Endorsements with certificates of a new authority were ignored, and count now.
            node.count_stored_endorsements();
        }
    }
}

/// If a change waits only for its proof, tells the operator.
fn report_missing_proof(node: &Node) {
    let Some(height) = node.with_finality(Finality::stopped_below) else {
        return;
    };
    let alarm = format!(
        "block {height} changes the configuration, and its endorsements do not prove it yet: if a peer was restarted with a new authority, \
         renew it with its old one, before you remove any actor"
    );
    node.alarms.raise(Cause::UnprovenChange, alarm);
}

/// Counts the proofs of changes that this peer was shown before it had executed them. The peer that showed them may be gone.
fn count_known_proofs(node: &Node) {
    for change in node
        .anchor
        .epochs()
        .iter()
        .filter_map(|epoch| epoch.proof.as_ref())
    {
        if let Err(error) = count(node, change) {
            tracing::error!(%error, "endorsements cannot be kept");
        }
    }
}

/// Counts the endorsements with which the other peers prove the changes above a height.
async fn learn_from_all(node: &Node, links: &Links, above: u64) {
    let links = links.all();
    off_workers(join_all(links.iter().map(|link| learn_from(node, link, above)))).await;
}

async fn learn_from(node: &Node, link: &Link, above: u64) {
    let Ok(reply) = link.config_changes(above.saturating_add(1)).await else {
        return;
    };
    let changes = reply
        .changes
        .iter()
        .map_while(|change| ConfigChange::decode(change).ok());
    for change in changes.take(MOST_CHANGES_SENT) {
        if let Err(error) = count(node, &change) {
            tracing::error!(%error, "endorsements cannot be kept");
        }
    }
}

fn count(node: &Node, change: &ConfigChange) -> Result<(), StoreError> {
    let proof = &change.finality;
    let unfinal = node.with_finality(Finality::final_height).saturating_add(1)..=node.newest().header.height;
    if !unfinal.contains(&proof.header.height) || proof.verify(&node.anchor).is_err() {
        return Ok(());
    }
    keep_endorsements(node, proof)?;
    // The heights below need proofs of their own.
    node.missed_proofs.want(*unfinal.start(), proof.header.height);
    for (vote, der) in proof.endorsements.iter().zip(&proof.certificates) {
        if let Ok(certificate) = Certificate::parse(der) {
            node.on_vote(&certificate.member().actor, vote);
        }
    }
    node.advance();
    Ok(())
}
