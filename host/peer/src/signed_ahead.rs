//! A peer signs nothing below its last vote. That vote is above its ledger if the peer has lost files, or if a thief has signed it.

use crate::alarms::Cause;
use crate::node::Node;
use e2l_ledger::{Certificate, InForce};
use e2l_store::StoreError;
use std::collections::BTreeSet;

/// Forgets the votes for later heights that others have shown under a key that the block at `height` retires. A thief may have signed them.
/// Call it before this peer endorses that block, which may not become final otherwise.
///
/// # Errors
/// The store cannot be read or written.
pub fn forget_retired_votes(
    node: &Node,
    height: u64,
    (before, next): (&InForce, &InForce),
) -> Result<(), StoreError> {
    node.store.forget_shown(height, |der| {
        Certificate::parse(der)
            .is_ok_and(|key| key.check_trusted(before).is_ok() && key.check_trusted(next).is_err())
    })
}

/// Raises an alarm if this peer cannot sign the block at `height` because of a later vote, and ends it otherwise.
/// The alarm names the keys, because the operator does not know those that a stolen authority has certified.
///
/// # Errors
/// The store cannot be read.
pub fn report_signed_ahead(node: &Node, height: u64, config: &InForce) -> Result<(), StoreError> {
    let last = node.store.signed().map_or(0, |(last, _)| last);
    if last <= height || !node.me.votes_under(config) {
        node.alarms.clear(&Cause::SignedAhead);
        return Ok(());
    }
    let certificates = node.store.shown_certificates(height)?;
    let keys = certificates.iter().flat_map(|der| Certificate::parse(der));
    let keys = BTreeSet::from_iter(keys.map(|certificate| format!(" key:{}", certificate.key_digest())));
    let mut alarm =
        format!("this peer has a vote for height {last}: it signs nothing again until it is above");
    if !keys.is_empty() {
        alarm += &format!(
            ". If it has lost no files, a thief has signed that: renew the peer's certificate, and run `e2l cert revoke{}`",
            String::from_iter(keys)
        );
    }
    node.alarms.raise(Cause::SignedAhead, alarm);
    Ok(())
}
