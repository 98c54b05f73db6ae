//! The endorsements that have made this peer's chain final, or could do so. In a dispute they show who has helped with a fork.
//! A liar can replace its newest vote by one for the other chain, but it cannot replace these.

use crate::config_changes::final_change;
use crate::evidence::signed_vote;
use crate::finality::{Disputed, Finality};
use crate::node::Node;
use crate::retired_keys::settled_height;
use crate::unfinal_changes::first_unproven;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Certificate, SignedVote, Vote};
use e2l_store::{ActorVote, StoreError};
use std::collections::{BTreeMap, BTreeSet};

/// Most changes of authorities whose endorsements are shown in a dispute.
const SHOWN_CHANGES: usize = 4;

/// The endorsements that this peer shows to a peer on another chain.
///
/// # Errors
/// The store cannot be read.
pub fn finalizing_votes(node: &Node) -> Result<Vec<Signed<Vote>>, StoreError> {
    let mut votes = Vec::new();
    for (_, vote) in highest_endorsements(node)? {
        let certificate = node.endorsers.get(&vote.signature.certificate)?;
        votes.extend(certificate.map(|certificate| signed_vote(&vote, &certificate)));
    }
    votes.extend(of_authority_changes(node));
    Ok(votes)
}

/// Up to two endorsements of this peer's chain by each actor: the highest that finality counts, and the highest that can help to end a dispute.
/// Their blocks need not be final. Only [checkable](is_checkable) ones are returned.
///
/// # Errors
/// The store cannot be read.
pub fn highest_endorsements(node: &Node) -> Result<Vec<ActorVote>, StoreError> {
    let (counted, mut heights) = node.with_finality(|finality| {
        let disputes = finality
            .disputes()
            .filter(|found| found.what == Disputed::Proposal);
        let last_final = finality.final_height();
        let mut heights = BTreeSet::from([last_final, last_final.saturating_add(1), finality.era_end()]);
        heights.extend(disputes.map(|found| found.height));
        (finality.highest_endorsed(), heights)
    });
    heights.extend(counted.values());
    let mut stored = Vec::from_iter(node.store.newest_votes());
    for height in heights {
        stored.extend(node.store.votes(height)?);
    }
    stored.retain(|(_, vote)| matches!(vote.vote, Vote::Endorsement(_)) && node.fits_chain(&vote.vote));
    let unproven = first_unproven(node, node.with_finality(Finality::final_height));
    let proven_up_to = unproven.unwrap_or(node.newest().header.height.saturating_add(1));
    stored.retain(|(_, vote)| is_checkable(node, vote, proven_up_to));
    stored.sort_by_key(|(_, vote)| vote.vote.height());
    // The last vote with a key wins.
    let highest = BTreeMap::from_iter(stored.into_iter().map(|(actor, vote)| {
        let is_counted = counted.get(&actor) >= Some(&vote.vote.height());
        ((actor, is_counted), vote)
    }));
    Ok(highest
        .into_iter()
        .map(|((actor, _), vote)| (actor, vote))
        .collect())
}

/// Whether a peer on another chain would hold this endorsement, or the proof of its authority, against its signer.
/// That peer ignores retired keys and unknown authorities. With such a key, a liar could count on both chains.
///
/// The authorities are proven up to the height `proven_up_to`. What cannot be read is damage, and is repaired elsewhere.
fn is_checkable(node: &Node, vote: &SignedVote, proven_up_to: u64) -> bool {
    let height = vote.vote.height();
    let (Ok(Some(header)), Ok(Some(certificate))) = (
        node.newest().view.header(height),
        node.endorsers.get(&vote.signature.certificate),
    ) else {
        return false;
    };
    let holds_at = |height| {
        certificate
            .check_since(&node.anchor.config_at(height), header.time_nano)
            .is_ok()
    };
    if height <= proven_up_to {
        // An honest peer signs its last vote again when it has a new authority.
        holds_at(height) || holds_at(proven_up_to)
    } else {
        holds_at(height)
            && certificate
                .check_issued(&node.anchor.config_at(proven_up_to))
                .is_ok()
    }
}

/// A peer on another chain does not know this chain's newest authorities. It can still check the endorsements of the blocks that have brought them.
fn of_authority_changes(node: &Node) -> impl Iterator<Item = Signed<Vote>> {
    // No fork can begin at the settled height or below.
    let (settled, last_final) = (settled_height(node), node.with_finality(Finality::final_height));
    let mut epochs = node.anchor.trust_epochs();
    epochs.dedup_by(|epoch, before| {
        let [now, before] =
            [&*epoch, &*before].map(|epoch| epoch.config.actors.iter().map(|actor| &actor.authorities));
        now.eq(before)
    });
    let changes = epochs.into_iter().rev().map(|epoch| epoch.from.saturating_sub(1));
    let changes = changes
        .take_while(move |height| *height > settled)
        .filter(move |height| *height <= last_final || node.change_proofs.end_of(*height).is_some())
        .take(SHOWN_CHANGES);
    let proofs = changes.filter_map(|height| final_change(node, height).ok());
    let votes = proofs.flat_map(|proof| proof.endorsements.into_iter().zip(proof.certificates));
    votes.filter_map(|(vote, der)| Some(signed_vote(&vote, &Certificate::parse(&der).ok()?)))
}
