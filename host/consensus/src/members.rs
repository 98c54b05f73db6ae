//! Who is in the Raft group. No message changes that.

use openraft::{EmptyNode, LogId, Membership, StoredMembership};
use std::collections::BTreeSet;

/// Returns the group's fixed voters as an openraft membership, as if entry 0 had set it.
pub(crate) fn membership(voters: &BTreeSet<u64>) -> StoredMembership<u64, EmptyNode> {
    StoredMembership::new(
        Some(LogId::default()),
        Membership::new(vec![voters.clone()], None),
    )
}
