//! Who is in the Raft group. No message changes that.

use openraft::{EmptyNode, LogId, Membership, StoredMembership};
use std::collections::BTreeSet;

/// The voters, as if entry 0 had named them.
pub(crate) fn membership(voters: &BTreeSet<u64>) -> StoredMembership<u64, EmptyNode> {
    StoredMembership::new(
        Some(LogId::default()),
        Membership::new(vec![voters.clone()], None),
    )
}
