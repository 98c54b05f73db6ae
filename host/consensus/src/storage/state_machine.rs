//! Implements openraft's state machine on [`Application`].

use crate::interface::application::{Application, Committed, OrderedAt};
use crate::storage::startup::held;
use crate::storage::types::{
    Entry, EntryPayload, LogId, ORIGIN, Pointer, Snapshot, SnapshotMeta, StoredMembership, TypeConfig,
    decode, log_id,
};
use e2l_store::RaftLog;
use futures::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{OptionalSend, RaftSnapshotBuilder};
use std::io::{Error, Result};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// openraft's node, on this state machine.
pub(crate) type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// The adapter through which openraft applies entries to the [`Application`] and takes snapshots of it.
#[derive(Clone)]
pub struct StateMachine {
    application: Arc<dyn Application>,
    last: Option<LogId>,
    /// The group's voters. They are fixed, so they are not stored on disk.
    membership: StoredMembership,
    log: RaftLog,
    /// Index of the last applied entry, shared with the guard.
    applied: Arc<AtomicU64>,
    /// Whether openraft is starting, and so requests snapshots for its own use. It requests later snapshots
    /// to send them to followers.
    is_starting: Arc<AtomicBool>,
}

impl StateMachine {
    /// Creates a state machine that has applied nothing and has no voters.
    pub fn new(application: Arc<dyn Application>, log: RaftLog) -> Self {
        Self {
            application,
            last: None,
            membership: StoredMembership::default(),
            log,
            applied: Arc::default(),
            is_starting: Arc::default(),
        }
    }

    /// Sets the group's voters, and marks the entries up to `last` as applied.
    pub(crate) fn of_group(self, membership: StoredMembership, last: LogId) -> Self {
        self.applied.store(last.index, Ordering::Release);
        Self {
            last: Some(last),
            membership,
            is_starting: Arc::new(AtomicBool::new(true)),
            ..self
        }
    }

    /// Records, for all clones, that openraft has started.
    pub(crate) fn started(self) {
        self.is_starting.store(false, Ordering::Release);
    }

    /// Returns a shared handle to the index of the last applied entry.
    pub(crate) fn applied_index(&self) -> Arc<AtomicU64> {
        self.applied.clone()
    }

    /// Returns a snapshot that points to the newest final block.
    fn current(&self) -> Option<Snapshot> {
        let point = self.application.snapshot_point()?;
        let pointer = Pointer {
            height: point.height,
            header: point.header,
        };
        Some(snapshot(pointer, log_id(&point.ordered), self.membership.clone()))
    }

    /// Clamps a snapshot for openraft's own use, so that it ends between the last purged and the last applied
    /// entry.
    ///
    /// The newest final block may have been fetched from a peer, and lie beyond the applied entry. Given a
    /// snapshot of that block, openraft would purge entries that it has yet to apply, and would ignore a
    /// leader's snapshot of the same block.
    ///
    /// The log may also be purged beyond the newest final block, if this node has installed a snapshot of its
    /// own newest block. openraft panics on a snapshot that ends below the purged entries.
    fn within_log(&self, mut snapshot: Snapshot) -> Result<Snapshot> {
        let (applied, last) = (self.last.unwrap_or(ORIGIN), &mut snapshot.meta.last_log_id);
        let purged = self.log.purged().map_err(Error::other)?;
        if let Some((index, id)) = purged
            && last.is_none_or(|last| last.index < index)
        {
            *last = Some(decode(&id).map_err(Error::other)?);
        }
        if last.is_some_and(|last| last > applied || last.index > applied.index) {
            *last = Some(applied);
        }
        // A lying leader may have put an entry of a later term at the block's index. Use the log's id, or
        // openraft would wait forever for a snapshot that covers the entries that it purges.
        if let Some(last) = last {
            *last = held(&self.log, last.index)
                .map_err(Error::other)?
                .unwrap_or(*last);
        }
        Ok(snapshot)
    }

    fn reached(&mut self, last: Option<LogId>) {
        self.last = last;
        let index = last.map_or(0, |last| last.index);
        self.applied.store(index, Ordering::Release);
    }
}

/// Builds the snapshot of a block whose log entry is `last`.
pub(crate) fn snapshot(pointer: Pointer, last: LogId, membership: StoredMembership) -> Snapshot {
    Snapshot {
        meta: SnapshotMeta {
            last_log_id: Some(last),
            last_membership: membership,
        },
        snapshot: pointer,
    }
}

/// Returns the snapshot used while no block is final. It purges nothing, and no follower accepts it.
fn empty_snapshot() -> Snapshot {
    Snapshot {
        meta: SnapshotMeta::default(),
        snapshot: Pointer::default(),
    }
}

fn committed(Entry { log_id, payload }: Entry) -> Committed {
    Committed {
        ordered: OrderedAt {
            index: log_id.index,
            term: log_id.leader_id.term,
            leader: log_id.leader_id.node_id,
        },
        proposal: match payload {
            EntryPayload::Normal(payload) => Some(payload.0),
            EntryPayload::Blank | EntryPayload::Membership(_) => None,
        },
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = Pointer;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership)> {
        Ok((self.last, self.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> Result<()>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let (entries, responders): (Vec<Entry>, Vec<_>) = entries.try_collect().await?;
        // openraft's trait requires tracking membership entries, although the guard admits none to the log.
        for entry in &entries {
            if let EntryPayload::Membership(membership) = &entry.payload {
                self.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
            }
        }
        let last = entries.last().map(|entry| entry.log_id).or(self.last);
        let applied = self
            .application
            .apply(entries.into_iter().map(committed).collect())
            .await;
        applied.map_err(Error::other)?;
        self.reached(last);
        for responder in responders.into_iter().flatten() {
            responder.send(());
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, _pointer: Pointer) -> Result<()> {
        // The ledger has the block already: see `Guard::point`.
        self.membership = meta.last_membership.clone();
        self.reached(meta.last_log_id);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>> {
        // openraft stops if a follower needs purged entries and there is no snapshot.
        let is_purged = self.log.purged_index().is_some();
        let current = self.current().or_else(|| is_purged.then(empty_snapshot));
        if self.is_starting.load(Ordering::Acquire) {
            return current.map(|snapshot| self.within_log(snapshot)).transpose();
        }
        Ok(current)
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    type SnapshotData = Pointer;

    async fn build_snapshot(&mut self) -> Result<Snapshot> {
        self.within_log(self.current().unwrap_or_else(empty_snapshot))
    }
}
