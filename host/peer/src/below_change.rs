//! Proves a block by a change of the configuration at its height or above.
//!
//! A block's proof may run past a change that is not final yet, so that a newcomer cannot verify it. That change may in turn wait for the
//! newcomer's endorsement. The newcomer knows the final change that gives it its vote, and that one proves all blocks up to it.

use e2l_ledger::Header;
use e2l_ledger::proof::{Anchor, FinalHeaderProof};
use std::iter::once;

/// A proof of the same header that ends in the proof of a known change. Returns `None` unless the headers of `proof` lead to such a change.
/// The endorsements of `proof` are not used.
pub fn proof_by_change(anchor: &Anchor, proof: &FinalHeaderProof) -> Option<FinalHeaderProof> {
    let epochs = anchor.epochs();
    let change_at = |header: &Header| {
        let place = epochs.binary_search_by_key(&header.height.checked_add(1)?, |epoch| epoch.from);
        let change = epochs[place.ok()?].proof.as_ref()?;
        (change.finality.header == *header).then_some(&change.finality)
    };
    let mut headers = once(&proof.header).chain(&proof.descendants).enumerate();
    let (count, change) = headers.find_map(|(place, header)| Some((place, change_at(header)?)))?;
    let between = &proof.descendants[..count];
    let mut pairs = once(&proof.header).chain(between).zip(between);
    if !pairs.all(|(below, above)| above.previous == below.digest()) {
        return None;
    }
    Some(FinalHeaderProof {
        header: proof.header.clone(),
        descendants: [between, &change.descendants].concat(),
        ..change.clone()
    })
}
