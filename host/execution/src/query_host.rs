//! The state as a query sees it. The store checks each value. Log entries and the completeness of scans are noted here, and checked
//! before the answer leaves.

use crate::key_space::KeySpace;
use e2l_ledger::{Digest, LogEntry, LogHead, StateKey};
use e2l_runtime::{HostError, HostState, LogRecord};
use e2l_store::{StoreError, View};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

/// Most memory for the notes of what one query has read, bytes.
const MAX_NOTED: usize = 64 << 20;
/// Memory of one note besides its key and digests, bytes.
const NOTE: usize = 128;

/// A run of a log's entries, as a query saw it.
#[derive(Debug, Clone)]
pub struct ReadRun {
    /// State key of the log's head.
    pub log: StateKey,
    /// The head that was seen.
    pub head: LogHead,
    /// Position of the first entry.
    pub from: u64,
    /// Position after the last: by the head, as many entries were to come.
    pub end: u64,
    /// Digests of the entries that came.
    pub entries: Vec<Digest>,
}

/// What a query has read that is not checked yet.
#[derive(Debug, Clone, Default)]
pub struct Reads {
    /// Entries of logs.
    pub runs: Vec<ReadRun>,
    /// Heights of the blocks that these entries refer to.
    pub heights: BTreeSet<u64>,
    /// Whether it asked which keys there are: then none may be missing.
    pub scanned: bool,
    /// The log that it was reading when the store failed.
    pub failed_log: Option<StateKey>,
    /// Memory that all of this takes, estimated in bytes.
    bytes: usize,
}

impl Reads {
    /// Whether the query may read more.
    ///
    /// # Errors
    /// It has read too much. The text is for its caller.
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
            // A contract reads a page in strides.
            Some(last) if last.end == run.from && last.log == run.log && last.head == run.head => {
                last.end = run.end;
                last.entries.extend(run.entries);
            }
            _ => self.runs.push(run),
        }
    }
}

/// The state of one query: what is on the disk. It cannot be written to.
pub(crate) struct QueryHost {
    view: Arc<View>,
    keys: KeySpace,
    reads: Arc<Mutex<Reads>>,
    label_keys: Arc<[String]>,
    asked: Weak<()>,
}

fn failed(error: StoreError) -> HostError {
    HostError(Box::new(error))
}

/// The engine refuses a query's writes before they come here.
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

    /// Ends the query if its caller has gone, or if it has read too much.
    fn go_on(&self) -> Result<(), HostError> {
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
        self.go_on()?;
        self.view.get(&self.keys.key(key)).map_err(failed)
    }

    fn put(&mut self, _key: &[u8], _value: Vec<u8>) -> Result<(), HostError> {
        read_only()
    }

    fn delete(&mut self, _key: &[u8]) -> Result<(), HostError> {
        read_only()
    }

    fn scan(&mut self, start: &[u8], end: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Vec<u8>)>, HostError> {
        self.go_on()?;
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
        self.go_on()?;
        Ok(self.view.log_head(&self.keys.log(log)).map_err(failed)?.length)
    }

    fn log_read(&mut self, log: &[u8], start: u64, limit: usize) -> Result<Vec<LogRecord>, HostError> {
        self.go_on()?;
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
            entries: found.iter().map(LogEntry::own_digest).collect(),
        });
        drop(reads);
        Ok(found.into_iter().map(record).collect())
    }

    fn label_keys(&mut self) -> Vec<String> {
        self.label_keys.to_vec()
    }

    fn reset(&mut self) {}
}

/// An entry as a contract reads it.
pub(crate) fn record(entry: LogEntry) -> LogRecord {
    LogRecord {
        position: entry.position,
        transaction_id: entry.provenance.transaction.0.to_vec(),
        sender: entry.provenance.sender.name.clone(),
        actor: entry.provenance.sender.actor.clone(),
        role: entry.provenance.sender.role.as_str().to_owned(),
        height: entry.provenance.height,
        index: entry.provenance.index,
        block_time_nano: entry.provenance.block_time_nano,
        value: entry.value,
    }
}
