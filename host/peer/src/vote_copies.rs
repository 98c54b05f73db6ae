//! Which copy of an endorsement is kept when its actor has signed it with two certificates.
//!
//! The store has room for one. An endorsement also proves the blocks below it, but only those whose configuration trusts its certificate.
//! So a copy with a certificate of a newer authority must not replace the one that proves the change which brought that authority.
//! A copy that proves the same blocks does not replace it either. An actor could make up certificates without end, and each would be stored.

use crate::node::Node;
use e2l_ledger::{Certificate, InForce, SignedVote};
use e2l_store::StoreError;

/// How many configurations are compared, from that of the endorsed block downwards. Each can cost two checks of an issuer.
const CONFIGURATIONS: usize = 64;

/// Whether another copy of an endorsement is stored, and stays. It gives way only if it does not prove its own block, or if the copy with
/// `certificate` proves all that it does and more.
/// `time_nano` is the time of the endorsed block.
///
/// # Errors
/// The store cannot be read.
pub fn stored_copy_stays(
    node: &Node,
    (actor, vote): (&str, &SignedVote),
    certificate: &Certificate,
    time_nano: i64,
) -> Result<bool, StoreError> {
    let height = vote.vote.height();
    let mut stored = node.store.votes(height)?.into_iter();
    let copy = stored.find(|(voter, stored)| voter == actor && stored.vote == vote.vote && stored != vote);
    let Some((_, copy)) = copy else {
        return Ok(false);
    };
    let Some(signer) = node.endorsers.get(&copy.signature.certificate)? else {
        return Ok(false);
    };
    let holds = |certificate: &Certificate, config: &InForce| {
        config.is_voting_peer(certificate.member()) && certificate.check_since(config, time_nano).is_ok()
    };
    let is_signed = node
        .signatures
        .verify(&copy.vote.digest(), &copy.signature, &signer)
        .is_ok();
    if !is_signed || !holds(&signer, &node.anchor.config_at(height)) {
        return Ok(false);
    }
    let below = node
        .anchor
        .epochs()
        .into_iter()
        .rev()
        .filter(|epoch| epoch.from <= height);
    let below = Vec::from_iter(below.take(CONFIGURATIONS));
    // Check one certificate against all configurations before the other, because only the last failed check of an issuer is cached.
    let verdicts = |one| Vec::from_iter(below.iter().map(|epoch| holds(one, &epoch.config)));
    let trusted = Vec::from_iter(std::iter::zip(verdicts(&signer), verdicts(certificate)));
    let (loses, gains) = (trusted.contains(&(true, false)), trusted.contains(&(false, true)));
    Ok(loses || !gains)
}
