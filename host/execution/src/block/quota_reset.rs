//! Gives an actor back the quota that a thief may have used.
//!
//! An actor cannot cause a reset alone. The approvals for a revocation, or for new authorities, could also
//! raise the quota.

use crate::block::run::BlockRun;
use crate::error::ExecutionError;
use e2l_ledger::{InForce, Role, StateKey};

/// The roles that write to the ledger.
const WRITERS: [Role; 4] = [Role::Peer, Role::Collector, Role::Admin, Role::Finance];

impl BlockRun<'_> {
    /// Resets the quota of each holder of a key that `next` revokes, and all quotas of an actor that loses an
    /// authority.
    pub(crate) fn reset_quotas(&mut self, next: &InForce) -> Result<(), ExecutionError> {
        let before = self.config;
        let revoked = next.revoked_since(before.revocations.count);
        for actor in &next.actors {
            let mut had = before
                .actor(&actor.name)
                .into_iter()
                .flat_map(|old| old.authorities.iter());
            if had.any(|authority| !actor.authorities.contains(authority)) {
                for role in WRITERS {
                    self.reset_quota(StateKey::quota_of(&actor.name, role))?;
                }
            }
            for key in revoked.iter() {
                if let Some(holder) = self.holder(key, &actor.name)? {
                    self.reset_quota(StateKey::quota(&holder))?;
                }
            }
        }
        Ok(())
    }

    fn reset_quota(&mut self, key: StateKey) -> Result<(), ExecutionError> {
        if self.overlay().has(&key)? {
            self.overlay().remove_system(key);
        }
        Ok(())
    }
}
