//! Implements openraft's log storage on [`RaftLog`].

use crate::interface::scheduler::{Scheduler, run_blocking};
use crate::storage::recent_entries::RecentEntries;
use crate::storage::types::{Entry, LogId, TypeConfig, Vote, decode, encode, encode_entry, entry_size};
use e2l_store::RaftLog;
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{LogIdOptionExt, LogState, OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use std::fmt::Debug;
use std::io::{Error, Result};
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
    ) -> Result<Vec<Entry>> {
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
        let found = self.log.entries(start..end).map_err(Error::other)?;
        if self.is_closed.load(Ordering::SeqCst) {
            return Err(Error::other("the group has ended"));
        }
        found
            .iter()
            .map(|(_, bytes)| decode(bytes).map_err(Error::other))
            .collect()
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>> {
        let vote = self.log.vote().map_err(Error::other)?;
        vote.map(|bytes| decode(&bytes).map_err(Error::other)).transpose()
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>> {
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
        let purged = self.log.purged().map_err(Error::other)?;
        let last_purged_log_id: Option<LogId> = match purged {
            Some((_, marker)) => Some(decode(&marker).map_err(Error::other)?),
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

    async fn save_vote(&mut self, vote: &Vote) -> Result<()> {
        let bytes = encode(vote).map_err(Error::other)?;
        let log = self.log.clone();
        let saved = run_blocking(&*self.scheduler, move || log.save_vote(&bytes)).await;
        saved.map_err(Error::other)?.map_err(Error::other)
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<()> {
        let bytes = encode(&committed).map_err(Error::other)?;
        self.log.save_committed(&bytes).map_err(Error::other)
    }

    /// Always reports no commit id. Given a commit id, openraft would execute the committed entries during
    /// its startup. That could deadlock: execution may wait for other peers' signatures, and those peers
    /// cannot reach a node that is still starting. The leader sends its commit id again anyway.
    async fn read_committed(&mut self) -> Result<Option<LogId>> {
        Ok(None)
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let (mut encoded, mut appended) = (Vec::new(), Vec::new());
        let purged = self.log.purged_index();
        for entry in entries {
            // Purged entries are applied and never read again.
            if purged.is_some_and(|purged| entry.log_id.index <= purged) {
                continue;
            }
            encoded.push((entry.log_id.index, encode_entry(&entry).map_err(Error::other)?));
            appended.push(entry);
        }
        self.log.append(&encoded).map_err(Error::other)?;
        let mut recent = self.recent.lock();
        appended.into_iter().for_each(|entry| recent.push(entry));
        drop(recent);
        // Syncs may overlap and end in any order. Each covers all earlier writes, as does saving a vote.
        let log = self.log.clone();
        self.scheduler.spawn_blocking(Box::new(move || {
            let failed = |error| Error::other(format!("the Raft log cannot be made durable: {error}"));
            callback.io_completed(log.flush().map_err(failed));
        }));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<()> {
        self.recent.lock().truncate_from(last.next_index());
        self.log.truncate_from(last.next_index()).map_err(Error::other)
    }

    async fn purge(&mut self, log_id: LogId) -> Result<()> {
        let marker = encode(&log_id).map_err(Error::other)?;
        self.recent.lock().purge_to(log_id.index);
        self.log.purge_to(log_id.index, &marker).map_err(Error::other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::types::{EntryPayload, LeaderId, Payload};

    #[tokio::test]
    async fn a_message_has_so_many_entries_as_its_bytes_allow_and_one_at_least() {
        let directory = tempfile::tempdir().unwrap();
        let log = RaftLog::open(&directory.path().join("log")).unwrap();
        let entries = [100, MESSAGE_BYTES / 2, MESSAGE_BYTES, MESSAGE_BYTES * 2, 100]
            .into_iter()
            .zip(0..)
            .map(|(bytes, index)| {
                let entry = Entry {
                    log_id: LogId::new(LeaderId { term: 1, node_id: 1 }, index),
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
