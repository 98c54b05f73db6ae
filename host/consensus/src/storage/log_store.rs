//! Implements openraft's log storage on [`RaftLog`].

use crate::interface::scheduler::{Scheduler, run_blocking};
use crate::storage::recent_entries::RecentEntries;
use crate::storage::types::{TypeConfig, decode, encode, encode_entry, entry_size};
use e2l_store::RaftLog;
use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{
    AnyError, Entry, ErrorSubject, ErrorVerb, LogId, LogState, OptionalSend, RaftLogReader, StorageError,
    StorageIOError, Vote,
};
use parking_lot::Mutex;
use std::fmt::Debug;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Most bytes of entries in one message to a follower. An entry that is larger is sent alone. The limit lets
/// a follower on a slow link acknowledge regularly, and keeps messages below the size that nodes accept.
const MESSAGE_BYTES: usize = 2 << 20;

/// The Raft log as openraft uses it: the durable log with a cache of its newest entries.
#[derive(Clone)]
pub struct LogStore {
    log: RaftLog,
    scheduler: Arc<dyn Scheduler>,
    recent: Arc<Mutex<RecentEntries>>,
    is_closed: Arc<AtomicBool>,
}

type Result<T> = std::result::Result<T, StorageError<u64>>;

impl LogStore {
    /// Wraps a durable log. `scheduler` runs its disk syncs.
    pub fn new(log: RaftLog, scheduler: Arc<dyn Scheduler>) -> Self {
        Self {
            log,
            scheduler,
            recent: Arc::default(),
            is_closed: Arc::default(),
        }
    }
}

fn failed(
    subject: ErrorSubject<u64>,
    verb: ErrorVerb,
) -> impl FnOnce(&dyn std::fmt::Display) -> StorageError<u64> {
    move |error| StorageIOError::new(subject, verb, AnyError::error(error.to_string())).into()
}

/// Converts an error into openraft's `StorageError`, on which Raft stops.
macro_rules! io {
    ($subject:ident, $verb:ident, $result:expr) => {
        $result.map_err(|error| failed(ErrorSubject::$subject, ErrorVerb::$verb)(&error))
    };
}

impl LogStore {
    /// Returns the cache of the newest entries. Holding it does not keep the log's database open.
    pub fn recent(&self) -> Arc<Mutex<RecentEntries>> {
        self.recent.clone()
    }

    /// Makes all reads from the disk fail from now on. openraft's tasks keep running for a moment after its
    /// shutdown, and must not read entries that the next Raft group writes to the same log.
    pub(crate) fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
    }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry<TypeConfig>>> {
        let start = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(index) => index.saturating_add(1),
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };
        if let Some(found) = self.recent.lock().get(start..end) {
            return Ok(found);
        }
        let found = io!(Logs, Read, self.log.entries(start..end))?;
        if self.is_closed.load(Ordering::SeqCst) {
            return io!(Logs, Read, Err("the group has ended"));
        }
        found
            .iter()
            .map(|(_, bytes)| io!(Logs, Read, decode(bytes)))
            .collect()
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry<TypeConfig>>> {
        let (mut found, mut bytes) = (Vec::new(), 0);
        for index in start..end {
            let Some(entry) = self.try_get_log_entries(index..=index).await?.pop() else {
                break;
            };
            bytes += entry_size(&entry);
            if bytes > MESSAGE_BYTES && !found.is_empty() {
                break;
            }
            found.push(entry);
        }
        Ok(found)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>> {
        let purged = io!(Logs, Read, self.log.purged())?;
        let last_purged_log_id: Option<LogId<u64>> = match purged {
            Some((_, marker)) => Some(io!(Logs, Read, decode(&marker))?),
            None => None,
        };
        let last_log_id = match self.log.last_index() {
            None => last_purged_log_id,
            Some(index) => {
                let entries = self.try_get_log_entries(index..=index).await?;
                entries.last().map(|entry| entry.log_id).or(last_purged_log_id)
            }
        };
        Ok(LogState {
            last_purged_log_id,
            last_log_id,
        })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result<()> {
        let bytes = io!(Vote, Write, encode(vote))?;
        let log = self.log.clone();
        let saved = run_blocking(&*self.scheduler, move || log.save_vote(&bytes)).await;
        io!(Vote, Write, io!(Vote, Write, saved)?)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>> {
        match io!(Vote, Read, self.log.vote())? {
            Some(bytes) => Ok(Some(io!(Vote, Read, decode(&bytes))?)),
            None => Ok(None),
        }
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> Result<()> {
        let bytes = io!(Logs, Write, encode(&committed))?;
        io!(Logs, Write, self.log.save_committed(&bytes))
    }

    /// Always reports no commit id. Given a commit id, openraft would execute the committed entries during
    /// its startup. That could deadlock: execution may wait for other peers' signatures, and those peers
    /// cannot reach a node that is still starting. The leader sends its commit id again anyway.
    async fn read_committed(&mut self) -> Result<Option<LogId<u64>>> {
        Ok(None)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<TypeConfig>) -> Result<()>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let (mut encoded, mut appended) = (Vec::new(), Vec::new());
        let purged = self.log.purged_index();
        for entry in entries {
            // Purged entries are applied and never read again.
            if purged.is_some_and(|purged| entry.log_id.index <= purged) {
                continue;
            }
            encoded.push((entry.log_id.index, io!(Logs, Write, encode_entry(&entry))?));
            appended.push(entry);
        }
        io!(Logs, Write, self.log.append(&encoded))?;
        let mut recent = self.recent.lock();
        appended.into_iter().for_each(|entry| recent.push(entry));
        drop(recent);
        // openraft 0.9 waits for the callback before its next append, so at most one sync is pending.
        let log = self.log.clone();
        self.scheduler.spawn_blocking(Box::new(move || {
            let failed =
                |error| std::io::Error::other(format!("the Raft log cannot be made durable: {error}"));
            callback.log_io_completed(log.flush().map_err(failed));
        }));
        Ok(())
    }

    async fn truncate(&mut self, log_id: LogId<u64>) -> Result<()> {
        self.recent.lock().truncate_from(log_id.index);
        io!(Logs, Delete, self.log.truncate_from(log_id.index))
    }

    async fn purge(&mut self, log_id: LogId<u64>) -> Result<()> {
        let marker = io!(Logs, Delete, encode(&log_id))?;
        self.recent.lock().purge_to(log_id.index);
        io!(Logs, Delete, self.log.purge_to(log_id.index, &marker))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::types::Payload;
    use openraft::{CommittedLeaderId, EntryPayload};

    #[tokio::test]
    async fn a_message_has_so_many_entries_as_its_bytes_allow_and_one_at_least() {
        let directory = tempfile::tempdir().unwrap();
        let log = RaftLog::open(&directory.path().join("log")).unwrap();
        let entries = [100, MESSAGE_BYTES / 2, MESSAGE_BYTES, MESSAGE_BYTES * 2, 100]
            .into_iter()
            .zip(0..)
            .map(|(bytes, index)| {
                let entry: Entry<TypeConfig> = Entry {
                    log_id: LogId::new(CommittedLeaderId::new(1, 1), index),
                    payload: EntryPayload::Normal(Payload(vec![0; bytes].into())),
                };
                (index, encode_entry(&entry).unwrap())
            });
        log.append(&entries.collect::<Vec<_>>()).unwrap();
        let mut store = LogStore::new(log, Arc::new(crate::System));
        let mut lengths = Vec::new();
        let mut next = 0;
        while next < 5 {
            let found = store.limited_get_log_entries(next, 5).await.unwrap();
            lengths.push(found.len());
            next += found.len() as u64;
        }
        assert_eq!(lengths, [2, 1, 1, 1]);
    }
}
