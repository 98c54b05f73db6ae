//! Who is in the Raft group. The ledger says so, and no message does.

use crate::application::Application;
use openraft::{EmptyNode, LogId, Membership, StoredMembership};
use std::collections::BTreeSet;

/// Raft ids of the group's nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Members {
    pub voters: BTreeSet<u64>,
}

impl Members {
    /// The members that the ledger names now.
    pub fn of(application: &dyn Application) -> Self {
        Self {
            voters: application.voters(),
        }
    }

    /// The members as if entry 0 had named them.
    pub fn stored(&self) -> StoredMembership<u64, EmptyNode> {
        let membership = Membership::new(vec![self.voters.clone()], None);
        StoredMembership::new(Some(LogId::default()), membership)
    }
}
