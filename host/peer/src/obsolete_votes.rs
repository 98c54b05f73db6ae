//! Stored votes whose key is retired, or whose peer does not vote at their height. Above the settled height they prove nothing.
//!
//! A liar can send such votes early, while they still hold. They must not take the places of the votes that would convict it.

use crate::node::Node;
use crate::retired_keys::{is_retired, settled_height};
use e2l_ledger::SignedVote;
use e2l_store::{ActorVote, StoreError};

/// Deletes an actor's obsolete votes at the height of its new `vote`, from the store and from `stored`.
///
/// # Errors
/// The store cannot be read or written.
pub fn discard_obsolete(
    node: &Node,
    (actor, vote): (&str, &SignedVote),
    stored: &mut Vec<ActorVote>,
) -> Result<(), StoreError> {
    let height = vote.vote.height();
    let mut obsolete = Vec::new();
    for (voter, other) in stored.iter() {
        let has_other_certificate = other.signature.certificate != vote.signature.certificate;
        if voter == actor && has_other_certificate && is_obsolete(node, other)? {
            obsolete.push(other.clone());
        }
    }
    if !obsolete.is_empty() {
        node.store
            .discard_votes(height, |_, other| Ok(!obsolete.contains(other)))?;
        stored.retain(|(_, other)| !obsolete.contains(other));
    }
    Ok(())
}

fn is_obsolete(node: &Node, vote: &SignedVote) -> Result<bool, StoreError> {
    let height = vote.vote.height();
    if height <= settled_height(node) {
        return Ok(false);
    }
    let signer = node.endorsers.get(&vote.signature.certificate)?;
    Ok(signer.is_some_and(|signer| {
        !node.anchor.config_at(height).is_voting_peer(signer.member()) || is_retired(node, &signer)
    }))
}
