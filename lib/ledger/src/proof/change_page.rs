//! Puts proofs of changes of the configuration into an order in which their receiver can verify them.

use super::{Anchor, ConfigChange, Epoch, FinalHeaderProof};

/// Most consecutive changes in one page. The page may add the same number of later changes, if their proofs are needed first.
pub const PAGE_CHANGES: usize = 64;

/// The change in the block of this height cannot be proven to the caller with the given endorsements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnprovenChange(pub u64);

/// Makes the page for a caller that knows the configurations up to the height `after`. Each change in it holds after those before it.
///
/// `proofs` has the next epochs of `anchor` in order, each with the proof that its change is final.
///
/// The page may end early. One change's proof can teach the caller a later configuration, which demands more endorsements than another
/// proof has. A change that is alone in its page has no such conflict.
///
/// # Errors
/// The caller could not verify the first change.
pub fn change_page(
    anchor: &Anchor,
    after: u64,
    mut proofs: Vec<(Epoch, FinalHeaderProof)>,
) -> Result<Vec<ConfigChange>, UnprovenChange> {
    loop {
        match whole_page(anchor, after, proofs.clone()) {
            Err(UnprovenChange(height)) if proofs.len() > 1 => {
                proofs.truncate(proofs.partition_point(|(epoch, _)| epoch.from <= height).max(1));
            }
            page => return page,
        }
    }
}

/// A page with all of `proofs`, or the lowest change that the caller could not verify.
fn whole_page(
    anchor: &Anchor,
    after: u64,
    mut proofs: Vec<(Epoch, FinalHeaderProof)>,
) -> Result<Vec<ConfigChange>, UnprovenChange> {
    let mut known = anchor.epochs();
    let new = known.split_off(known.partition_point(|epoch| epoch.from <= after));
    let later = new.get(proofs.len()..).unwrap_or_default();
    let caller = anchor.afresh_with(known);
    let mut changes = caller.reach_all(proofs.clone());
    proofs.retain(|(epoch, _)| !caller.begins(epoch.from));
    let missing = Vec::from_iter(proofs.iter().map(|(epoch, _)| epoch.clone()));
    let first_missing = || missing.iter().find(|epoch| !caller.begins(epoch.from));
    let unused = proofs.iter().map(|(_, proof)| proof);
    if let Some(highest) = unused.max_by_key(|proof| proof.endorsed_header().height) {
        // A removal's own endorsements may be from an authority that can only be learned after the removal.
        let mut candidates = [changes_above(&missing, highest), proofs.clone()].concat();
        // Usually the missing changes need only the highest of the later ones. The caller gets the rest in its next pages.
        let later = changes_above(later, highest);
        let (top, rest) = later.split_at(later.len().min(1));
        for more in [top, rest] {
            if first_missing().is_some() {
                candidates = [more, &candidates].concat();
                changes.extend(caller.reach_all(candidates.clone()));
            }
        }
    }
    match first_missing() {
        Some(epoch) => Err(UnprovenChange(epoch.from.saturating_sub(1))),
        None => Ok(changes),
    }
}

/// Proves these epochs of `anchor` to somebody who has only the genesis. Changes that cannot be proven are left out.
pub fn all_changes(anchor: &Anchor, mut proofs: Vec<(Epoch, FinalHeaderProof)>) -> Vec<ConfigChange> {
    let receiver = anchor.afresh();
    let mut changes = receiver.reach_all(proofs.clone());
    proofs.retain(|(epoch, _)| !receiver.begins(epoch.from));
    // A proof that lacks a voter needs the configuration after its endorsed block, which shows that the voter is gone.
    let needed = proofs.iter().flat_map(|(_, proof)| {
        changes_above(
            &[anchor.epoch_at(proof.endorsed_header().height.saturating_add(1))],
            proof,
        )
    });
    changes.extend(receiver.reach_all(needed.chain(proofs.clone()).collect()));
    changes
}

/// Those of the `later` changes that are among a proof's descendants, the highest first, each with the rest of that proof.
///
/// Where all must endorse, the block that admits a voter may be final only by a later one that removes another. That block in turn waits for
/// the new voter, which needs both changes to fetch its first blocks.
fn changes_above(later: &[Epoch], proof: &FinalHeaderProof) -> Vec<(Epoch, FinalHeaderProof)> {
    let rest = |epoch: &Epoch| {
        let place = proof
            .descendants
            .iter()
            .position(|header| header.height + 1 == epoch.from)?;
        let (header, descendants) = proof.descendants.get(place..)?.split_first()?;
        let rest = FinalHeaderProof {
            header: header.clone(),
            descendants: descendants.to_vec(),
            endorsements: proof.endorsements.clone(),
            certificates: proof.certificates.clone(),
        };
        Some((epoch.clone(), rest))
    };
    later.iter().rev().filter_map(rest).take(PAGE_CHANGES).collect()
}
