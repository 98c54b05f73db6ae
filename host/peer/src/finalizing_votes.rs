//! The endorsements that have made this peer's chain final. In a dispute they show who has helped with a fork.
//! A liar can replace its newest vote by one for the other chain, but it cannot replace these.

use crate::config_changes::final_change;
use crate::evidence::signed_vote;
use crate::finality::Finality;
use crate::node::Node;
use crate::retired_keys::settled_height;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Certificate, Vote};
use e2l_store::StoreError;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Most changes of authorities whose endorsements are shown in a dispute.
const SHOWN_CHANGES: usize = 4;

/// Endorsements of the final blocks above the settled height. No fork can begin below that.
///
/// # Errors
/// The store cannot be read.
pub fn finalizing_votes(node: &Node) -> Result<Vec<Signed<Vote>>, StoreError> {
    let unsettled = settled_height(node).saturating_add(1)..=node.with_finality(Finality::final_height);
    if unsettled.is_empty() {
        return Ok(Vec::new());
    }
    let mut votes = covering(node, *unsettled.end())?;
    votes.extend(of_authority_changes(node, unsettled));
    Ok(votes)
}

/// One endorsement of this chain by each actor that has endorsed `height` or a later one. They need not make a proof together.
fn covering(node: &Node, height: u64) -> Result<Vec<Signed<Vote>>, StoreError> {
    let heights = node.with_finality(|finality| {
        let reached = finality
            .endorsed_by(height)
            .into_iter()
            .map(|actor| finality.reached(&actor).1);
        BTreeSet::from_iter(reached.chain([height]))
    });
    let mut votes = BTreeMap::new();
    for height in heights {
        for (actor, vote) in node.store.votes(height)? {
            if matches!(vote.vote, Vote::Endorsement(_))
                && node.fits_chain(&vote.vote)
                && let Some(certificate) = node.endorsers.get(&vote.signature.certificate)?
            {
                votes.insert(actor, signed_vote(&vote, &certificate));
            }
        }
    }
    Ok(votes.into_values().collect())
}

/// A peer on another chain does not know this chain's newest authorities. It can still check the endorsements of the blocks that have brought them.
fn of_authority_changes(node: &Node, heights: RangeInclusive<u64>) -> impl Iterator<Item = Signed<Vote>> {
    let mut epochs = node.anchor.trust_epochs();
    epochs.dedup_by(|epoch, before| {
        let [now, before] =
            [&*epoch, &*before].map(|epoch| epoch.config.actors.iter().map(|actor| &actor.authorities));
        now.eq(before)
    });
    let changes = epochs.into_iter().rev().map(|epoch| epoch.from.saturating_sub(1));
    let changes = changes
        .filter(move |height| heights.contains(height))
        .take(SHOWN_CHANGES);
    let proofs = changes.filter_map(|height| final_change(node, height).ok());
    let votes = proofs.flat_map(|proof| proof.endorsements.into_iter().zip(proof.certificates));
    votes.filter_map(|(vote, der)| Some(signed_vote(&vote, &Certificate::parse(&der).ok()?)))
}
