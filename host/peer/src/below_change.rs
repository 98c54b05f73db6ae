//! Proves a block by a change of the configuration at its height or above.
//!
//! A block's proof may run past a change that is not final yet, so that a newcomer cannot verify it. That change may in turn wait for the
//! newcomer's endorsement. The newcomer knows the final change that gives it its vote, and that one proves all blocks up to it.

use crate::links::Link;
use e2l_ledger::proof::{Anchor, ConfigChange, FinalHeaderProof};
use e2l_ledger::{Canonical, Header};
use std::iter::once;

/// A proof of the same header that ends in the proof of a known change. Returns `None` unless the headers of `proof` lead to such a change.
/// The endorsements of `proof` are not used.
pub fn proof_by_change(anchor: &Anchor, proof: &FinalHeaderProof) -> Option<FinalHeaderProof> {
    let change_at = |header: &Header| {
        let change = anchor.epoch_at(header.height.saturating_add(1)).proof?;
        (change.finality.header == *header).then_some(change)
    };
    ending_in(proof, &headers(proof).find_map(change_at)?.finality)
}

/// Like [`proof_by_change`], but for a change whose proof this peer has freed. It asks `link` for that proof again.
/// A liar can make a peer free it, by padding it or the proofs of later changes.
pub async fn proof_by_freed_change(
    anchor: &Anchor,
    link: &Link,
    proof: &FinalHeaderProof,
) -> Option<FinalHeaderProof> {
    let header = headers(proof).find(|header| {
        let epoch = anchor.epoch_at(header.height.saturating_add(1));
        epoch.proof.is_none() && epoch.proven_proposal == Some(header.proposal)
    })?;
    let reply = link.config_changes(header.height).await.ok()?;
    let mut changes = reply
        .changes
        .iter()
        .map_while(|bytes| ConfigChange::decode(bytes).ok());
    let change = changes
        .find(|change| change.finality.header == *header)?
        .without_known_keys(anchor);
    change.verify(anchor).ok()?;
    ending_in(proof, &change.finality)
}

fn headers(proof: &FinalHeaderProof) -> impl Iterator<Item = &Header> {
    once(&proof.header).chain(&proof.descendants)
}

/// Joins the first headers of `proof` to the verified proof of a change, if they form a chain.
fn ending_in(proof: &FinalHeaderProof, change: &FinalHeaderProof) -> Option<FinalHeaderProof> {
    let count = headers(proof).position(|header| *header == change.header)?;
    let between = &proof.descendants[..count];
    let mut pairs = headers(proof).zip(between);
    if !pairs.all(|(below, above)| above.previous == below.digest()) {
        return None;
    }
    Some(FinalHeaderProof {
        header: proof.header.clone(),
        descendants: [between, &change.descendants].concat(),
        ..change.clone()
    })
}
