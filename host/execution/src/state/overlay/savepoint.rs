//! A savepoint within a call, to which the overlay can roll back. With it, a new contract can be tested on
//! top of its migration's uncommitted writes, and only the test's writes are dropped.

use super::Overlay;
use e2l_ledger::StateKey;
use std::collections::BTreeMap;

/// What the call had written when the savepoint was set.
pub(super) struct Savepoint {
    /// For each key written since the savepoint, the call's earlier write to that key. `None` if the call had
    /// not written the key before.
    pub(super) replaced: BTreeMap<StateKey, Option<Option<Vec<u8>>>>,
    /// Number of the call's appends.
    appends: usize,
    /// Number of open logs.
    logs: usize,
}

impl Overlay {
    /// Sets the savepoint. From now on [`Self::reset_call`] drops only later writes.
    pub fn set_savepoint(&mut self) {
        self.savepoint = Some(Savepoint {
            replaced: BTreeMap::new(),
            appends: self.call.appends.len(),
            logs: self.logs.len(),
        });
    }

    /// Drops the writes since the savepoint, and the savepoint.
    pub fn roll_back(&mut self) {
        let Some(savepoint) = self.savepoint.take() else {
            return;
        };
        for (key, earlier) in savepoint.replaced {
            match earlier {
                Some(value) => self.call.written.insert(key.clone(), value),
                None => self.call.written.remove(&key),
            };
            self.dropped.push(key);
        }
        for append in self.call.appends.drain(savepoint.appends..) {
            self.logs[append.log].pending.pop();
        }
        for log in self.logs.drain(savepoint.logs..) {
            self.places.remove(&log.key);
        }
    }
}
