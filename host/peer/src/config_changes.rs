//! Proves the changes of the configuration to callers.

use crate::node::Node;
use crate::proofs::{NoProof, Stored, endorsements};
use e2l_ledger::proof::{
    ConfigChange, Endorsements, Epoch, FinalHeaderProof, PAGE_CHANGES, UnprovenChange, change_page,
    prove_change,
};
use e2l_ledger::{Canonical, Certificate};
use std::time::{Duration, Instant};

/// An answer takes no further change once it has this many bytes. Another actor chooses the size of a change, and callers may have a slow line.
const CHANGES_BYTES: usize = 64 << 10;
/// An answer takes no further change after this time.
const CHANGES_TIME: Duration = Duration::from_secs(1);
/// Most changes in one answer: those of its page, and the later ones that they need.
pub(crate) const MOST_CHANGES_SENT: usize = 2 * PAGE_CHANGES;

/// Proof that a block which changes the configuration is final: see [`prove_change`].
///
/// # Errors
/// See [`NoProof`].
pub(crate) fn final_change(node: &Node, height: u64) -> Result<FinalHeaderProof, NoProof> {
    let view = node.newest().view;
    // The change's own height is always tried, because late votes may have completed its endorsements.
    let search_from = |first: u64| {
        prove_change(
            &Stored(&node.store, &view),
            &node.anchor,
            height,
            |at, digest| match at == height || at >= first {
                true => endorsements(node, at, digest),
                false => Ok(Endorsements::new()),
            },
        )
    };
    let known = node.change_proofs.end_of(height).map(search_from).transpose()?;
    let proof = match known.flatten() {
        Some(proof) => proof,
        None => search_from(height)?.ok_or(NoProof::NotEndorsed(height))?,
    };
    if is_under_earlier_authorities(node, &proof) {
        node.change_proofs.found(height, proof.endorsed_header().height);
    }
    Ok(proof)
}

/// Whether all certificates in the proof of a change are from authorities that were in force before that change.
pub(crate) fn is_under_earlier_authorities(node: &Node, proof: &FinalHeaderProof) -> bool {
    let before = node.anchor.config_at(proof.header.height);
    let is_known = |der: &Vec<u8>| {
        Certificate::parse(der).is_ok_and(|certificate| certificate.check_issued(&before).is_ok())
    };
    proof.certificates.iter().all(is_known)
}

/// Proofs of the first changes of the configuration that are in force from heights above `after`, as far as they are final.
///
/// # Errors
/// See [`NoProof`].
pub fn config_changes(node: &Node, after: u64) -> Result<Vec<ConfigChange>, NoProof> {
    let final_height = node.with_finality(|finality| finality.final_height());
    let is_wanted = |epoch: &&Epoch| after < epoch.from && epoch.from <= final_height.saturating_add(1);
    let proofs = first_proofs(node, node.anchor.epochs().iter().filter(is_wanted))?;
    change_page(&node.anchor, after, proofs).map_err(|UnprovenChange(height)| {
        // Endorsements of a header above do not prove a change to everybody. Other peers may have those of its own block.
        node.change_proofs.forget_across(height);
        node.missed_proofs.want(height, height);
        NoProof::NotEndorsed(height)
    })
}

/// Proves as many of these changes as fit into one answer, and at least the first. Callers ask again for the rest.
fn first_proofs<'a>(
    node: &Node,
    changes: impl Iterator<Item = &'a Epoch>,
) -> Result<Vec<(Epoch, FinalHeaderProof)>, NoProof> {
    let (began, mut proofs, mut bytes) = (Instant::now(), Vec::new(), 0);
    for epoch in changes.take(PAGE_CHANGES) {
        let height = epoch.from - 1;
        let proof = final_change(node, height).inspect_err(|_| node.missed_proofs.want(height, height))?;
        let change = ConfigChange {
            config: epoch.config.config().clone(),
            revoked: epoch
                .config
                .revoked_since(node.anchor.config_at(height).revocations.count),
            finality: proof,
        };
        bytes += change.encode().len();
        proofs.push((epoch.clone(), change.finality));
        if bytes >= CHANGES_BYTES || began.elapsed() >= CHANGES_TIME {
            break;
        }
    }
    Ok(proofs)
}
