//! A query's read-only view of the state. The store verifies each value as it is read. Log reads and scans
//! are only recorded here, and the peer verifies them before it sends the answer.

use crate::state::call_host::{failed, record};
use crate::state::key_space::KeySpace;
use e2l_ledger::{Digest, LogEntry, LogHead, StateKey};
use e2l_runtime::{HostError, HostState, LogRecord};
use e2l_store::View;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

/// Most memory for the record of one query's reads, in bytes.
const MAX_NOTED: usize = 64 << 20;
/// Estimated memory of one [`ReadRun`] besides its key and digests, in bytes.
const NOTE: usize = 128;

/// Consecutive entries that a query has read from one of the contract's append-only logs.
#[derive(Debug, Clone)]
pub struct ReadRun {
    /// State key of the log's [`LogHead`].
    pub log: StateKey,
    /// The log's length and Merkle hashes at the time of the read.
    pub head: LogHead,
    /// Position of the first entry.
    pub from: u64,
    /// Position after the last entry that the read should have returned, given the log's length in `head`.
    pub end: u64,
    /// Digests of the entries that the read returned.
    pub entries: Vec<Digest>,
}

/// The reads of one query that still have to be verified against the state root.
#[derive(Debug, Clone, Default)]
pub struct Reads {
    /// The ranges of log entries that were read.
    pub runs: Vec<ReadRun>,
    /// Heights of the blocks that these entries refer to.
    pub heights: BTreeSet<u64>,
    /// Whether the query scanned a range of keys. The peer must then verify that no key is missing from the
    /// state.
    pub scanned: bool,
    /// The log that the query was reading when the store failed.
    pub failed_log: Option<StateKey>,
    /// Estimated memory of this record, in bytes.
    bytes: usize,
}

impl Reads {
    /// Checks that the record is within its memory limit.
    ///
    /// # Errors
    /// The query has read too much. The text is for the query's caller.
    pub(crate) fn check_size(&self) -> Result<(), String> {
        if self.bytes <= MAX_NOTED {
            return Ok(());
        }
        Err(format!(
            "it has read more entries than a peer can check in {} MiB: ask for less at once",
            MAX_NOTED >> 20
        ))
    }

    fn run(&mut self, run: ReadRun) {
        let digests = run.entries.len() + run.head.length.count_ones() as usize;
        self.bytes += NOTE + run.log.as_bytes().len() + digests * size_of::<Digest>();
        match self.runs.last_mut() {
            // Merge adjacent ranges: the runtime splits a contract's request for many entries into several
            // reads.
            Some(last) if last.end == run.from && last.log == run.log && last.head == run.head => {
                last.end = run.end;
                last.entries.extend(run.entries);
            }
            _ => self.runs.push(run),
        }
    }
}

/// The read-only state access of one query, which records its reads.
pub(crate) struct QueryHost {
    view: Arc<View>,
    keys: KeySpace,
    reads: Arc<Mutex<Reads>>,
    label_keys: Arc<[String]>,
    asked: Weak<()>,
}

/// Fails a write. The runtime refuses a query's writes before they get here.
fn read_only<T>() -> Result<T, HostError> {
    Err(HostError("a query cannot write".into()))
}

impl QueryHost {
    pub(crate) fn new(
        view: Arc<View>,
        chaincode: &str,
        reads: Arc<Mutex<Reads>>,
        label_keys: Arc<[String]>,
        asked: Weak<()>,
    ) -> Self {
        Self {
            view,
            keys: KeySpace::new(chaincode.into()),
            reads,
            label_keys,
            asked,
        }
    }

    /// Fails if the query's caller has stopped waiting, or if the query has read too much.
    fn check_running(&self) -> Result<(), HostError> {
        if self.asked.strong_count() == 0 {
            return Err(HostError("its caller has gone".into()));
        }
        self.reads
            .lock()
            .check_size()
            .map_err(|why| HostError(why.into()))
    }
}

impl HostState for QueryHost {
    fn get(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, HostError> {
        self.check_running()?;
        self.view.get(&self.keys.key(key)).map_err(failed)
    }

    fn put(&mut self, _key: &[u8], _value: Vec<u8>) -> Result<(), HostError> {
        read_only()
    }

    fn delete(&mut self, _key: &[u8]) -> Result<(), HostError> {
        read_only()
    }

    fn scan(&mut self, start: &[u8], end: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Vec<u8>)>, HostError> {
        self.check_running()?;
        let (start, end) = self.keys.range(start, end);
        let found = self.view.scan(&start, &end, limit).map_err(failed)?;
        self.reads.lock().scanned = true;
        let pairs = found
            .into_iter()
            .map(|(key, value)| (key.local().to_vec(), value));
        Ok(pairs.collect())
    }

    fn append(&mut self, _log: &[u8], _value: Vec<u8>) -> Result<u64, HostError> {
        read_only()
    }

    fn append_argument(&mut self, _log: &[u8], _offset: u32, _length: u32) -> Result<u64, HostError> {
        read_only()
    }

    fn log_length(&mut self, log: &[u8]) -> Result<u64, HostError> {
        self.check_running()?;
        Ok(self.view.log_head(&self.keys.log(log)).map_err(failed)?.length)
    }

    fn log_read(&mut self, log: &[u8], start: u64, limit: usize) -> Result<Vec<LogRecord>, HostError> {
        self.check_running()?;
        let log = self.keys.log(log);
        let mut reads = self.reads.lock();
        reads.failed_log = Some(log.clone());
        let head = self.view.log_head(&log).map_err(failed)?;
        let end = head.length.min(start.saturating_add(limit as u64));
        let found = self.view.log_read(&log, start, limit).map_err(failed)?;
        reads.failed_log = None;
        reads
            .heights
            .extend(found.iter().map(|entry| entry.provenance.height));
        reads.run(ReadRun {
            log,
            head,
            from: start,
            end: end.max(start),
            entries: found.iter().map(LogEntry::leaf_digest).collect(),
        });
        drop(reads);
        Ok(found.into_iter().map(record).collect())
    }

    fn label_keys(&mut self) -> Vec<String> {
        self.label_keys.to_vec()
    }

    fn reset(&mut self) {}
}
