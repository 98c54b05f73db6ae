//! Resets an actor's used quota when a key is revoked or an authority is removed, because a thief may have
//! used up the quota.
//!
//! This is no way around the quota. An actor cannot make either change alone, and the voters who approve the
//! change could just as well raise the quota.

use crate::block::run::BlockRun;
use crate::error::ExecutionError;
use e2l_ledger::{InForce, Role, StateKey};

/// The roles that write to the ledger.
const WRITERS: [Role; 4] = [Role::Peer, Role::Collector, Role::Admin, Role::Finance];

impl BlockRun<'_> {
    /// Resets the quota of each member whose key `next` revokes. If `next` removes one of an actor's
    /// authorities, resets all quotas of that actor.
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
