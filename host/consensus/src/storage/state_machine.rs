//! Implements openraft's state machine on [`Application`].

use crate::interface::application::{Application, Committed, OrderedAt};
use crate::storage::types::{Pointer, TypeConfig, decode, log_id};
use e2l_store::RaftLog;
use openraft::storage::RaftStateMachine;
use openraft::{
    AnyError, EmptyNode, Entry, EntryPayload, ErrorSubject, ErrorVerb, LogId, OptionalSend,
    RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError, StorageIOError, StoredMembership,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

type Result<T> = std::result::Result<T, StorageError<u64>>;

/// The adapter through which openraft applies entries to the [`Application`] and takes snapshots of it.
#[derive(Clone)]
pub struct StateMachine {
    application: Arc<dyn Application>,
    last: Option<LogId<u64>>,
    /// The group's voters. They are fixed, so they are not stored on disk.
    membership: StoredMembership<u64, EmptyNode>,
    log: RaftLog,
    /// Index of the last applied entry, shared with the guard.
    applied: Arc<AtomicU64>,
    /// Whether openraft has yet to request the snapshot that it reads at startup. It requests later snapshots
    /// to send them to followers.
    is_starting: bool,
}

fn failed(error: &dyn std::fmt::Display, verb: ErrorVerb) -> StorageError<u64> {
    StorageIOError::new(
        ErrorSubject::StateMachine,
        verb,
        AnyError::error(error.to_string()),
    )
    .into()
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
            is_starting: false,
        }
    }

    /// Sets the group's voters, and marks the entries up to `last` as applied.
    pub(crate) fn of_group(self, membership: StoredMembership<u64, EmptyNode>, last: LogId<u64>) -> Self {
        self.applied.store(last.index, Ordering::Release);
        Self {
            last: Some(last),
            membership,
            is_starting: true,
            ..self
        }
    }

    /// Returns a shared handle to the index of the last applied entry.
    pub(crate) fn applied_index(&self) -> Arc<AtomicU64> {
        self.applied.clone()
    }

    /// Returns a snapshot that points to the newest final block.
    fn current(&self) -> Option<Snapshot<TypeConfig>> {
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
    fn within_log(&self, mut snapshot: Snapshot<TypeConfig>) -> Result<Snapshot<TypeConfig>> {
        let (applied, last) = (self.last.unwrap_or_default(), &mut snapshot.meta.last_log_id);
        let purged = self
            .log
            .purged()
            .map_err(|error| failed(&error, ErrorVerb::Read))?;
        if let Some((index, id)) = purged
            && last.is_none_or(|last| last.index < index)
        {
            *last = Some(decode(&id).map_err(|error| failed(&error, ErrorVerb::Read))?);
        }
        if last.is_some_and(|last| last > applied || last.index > applied.index) {
            *last = Some(applied);
        }
        Ok(snapshot)
    }

    fn reached(&mut self, last: Option<LogId<u64>>) {
        self.last = last;
        let index = last.map_or(0, |last| last.index);
        self.applied.store(index, Ordering::Release);
    }
}

/// Builds the snapshot of a block whose log entry is `last`.
pub(crate) fn snapshot(
    pointer: Pointer,
    last: LogId<u64>,
    membership: StoredMembership<u64, EmptyNode>,
) -> Snapshot<TypeConfig> {
    Snapshot {
        meta: SnapshotMeta {
            last_log_id: Some(last),
            last_membership: membership,
            snapshot_id: format!("height-{}", pointer.height),
        },
        snapshot: Box::new(pointer),
    }
}

/// Returns the snapshot used while no block is final. It purges nothing, and no follower accepts it.
fn empty_snapshot() -> Snapshot<TypeConfig> {
    Snapshot {
        meta: SnapshotMeta::default(),
        snapshot: Box::default(),
    }
}

fn committed(Entry { log_id, payload }: Entry<TypeConfig>) -> Committed {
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
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>)> {
        Ok((self.last, self.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<()>>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry<TypeConfig>> = entries.into_iter().collect();
        // openraft's trait requires tracking membership entries, although the guard admits none to the log.
        for entry in &entries {
            if let EntryPayload::Membership(membership) = &entry.payload {
                self.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
            }
        }
        let answers = vec![(); entries.len()];
        let last = entries.last().map(|entry| entry.log_id).or(self.last);
        let applied = self
            .application
            .apply(entries.into_iter().map(committed).collect())
            .await;
        applied.map_err(|error| failed(&error, ErrorVerb::Write))?;
        self.reached(last);
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Pointer>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<u64, EmptyNode>,
        _pointer: Box<Pointer>,
    ) -> Result<()> {
        // The ledger has the block already: see `Guard::point`.
        self.membership = meta.last_membership.clone();
        self.reached(meta.last_log_id);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<TypeConfig>>> {
        // openraft stops if a follower needs purged entries and there is no snapshot.
        let is_purged = self.log.purged_index().is_some();
        let current = self.current().or_else(|| is_purged.then(empty_snapshot));
        if std::mem::take(&mut self.is_starting) {
            return current.map(|snapshot| self.within_log(snapshot)).transpose();
        }
        Ok(current)
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    async fn build_snapshot(&mut self) -> Result<Snapshot<TypeConfig>> {
        self.within_log(self.current().unwrap_or_else(empty_snapshot))
    }
}
