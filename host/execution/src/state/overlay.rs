//! Buffers a block's writes in memory, on top of the stored state. Each call's writes can be kept or dropped
//! separately.

mod savepoint;
mod value;

pub use value::{SharedArgument, Value};

use crate::state::scan_index::ScanIndex;
use e2l_ledger::governance::Written;
use e2l_ledger::{
    Canonical, Digest, Domain, LogEntry, LogHead, MapChange, MapUpdate, MerkleMap, NetworkConfig, Provenance,
    StateKey,
};
use e2l_store::{LogItem, LogNode, LogRun, StoreError, View};
use lru::LruCache;
use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::Arc;

/// A value is cached only if it has at most this many bytes together with its key.
const MAX_CACHED: usize = 512;

/// A log entry that this block has appended, and that is not stored yet.
struct Appended {
    provenance: Provenance,
    value: Value,
}

/// A contract's append-only log that this block has appended to.
struct BlockLog {
    key: StateKey,
    /// Hash of `key`.
    hash: Digest,
    /// Number of entries that the log had before this block.
    stored: u64,
    head: LogHead,
    entries: Vec<Appended>,
    /// The current call's entries, as indexes into [`CallWrites::appends`].
    pending: Vec<usize>,
    nodes: Vec<LogNode>,
}

impl BlockLog {
    /// Number of entries, including those of the current call.
    fn length(&self) -> u64 {
        self.head.length + self.pending.len() as u64
    }
}

/// State caches that one block passes to the next. Results are the same with empty caches.
pub struct Caches {
    /// Each log's [`LogHead`] as of the newest finished block, with the hash of the log's key.
    heads: LruCache<StateKey, (Digest, LogHead)>,
    /// Small values as of the newest finished block.
    values: RefCell<LruCache<StateKey, Vec<u8>>>,
    /// The existing keys in order, for range scans. Reflects every write, including the current call's.
    keys: ScanIndex,
    /// Digests of all configurations that have followed the genesis. `None` until a change of the
    /// configuration needs them.
    configs: Option<HashSet<Digest>>,
}

impl Default for Caches {
    fn default() -> Self {
        Self {
            heads: state_cache(),
            values: RefCell::new(state_cache()),
            keys: ScanIndex::default(),
            configs: None,
        }
    }
}

/// The state as seen while a block is executed. It has three layers: the stored state, the block's writes so
/// far, and the current call's writes.
pub struct Overlay {
    base: Arc<View>,
    caches: Caches,
    /// The names of the labels by which contracts index containers, from the configuration.
    pub label_keys: Arc<[String]>,
    /// New inner nodes of the Merkle log of headers, which the store must keep.
    pub header_nodes: Vec<LogNode>,
    written: BTreeMap<StateKey, Option<Vec<u8>>>,
    /// Each log's index in `logs`. The keys are long and are looked up at each append, so this map uses a
    /// faster hasher. The standard one would cost 1% of an event's execution time.
    places: HashMap<StateKey, usize, lru::DefaultHasher>,
    logs: Vec<BlockLog>,
    call: CallWrites,
    /// Keys whose writes were dropped. The [`ScanIndex`] has yet to be corrected for them.
    dropped: Vec<StateKey>,
    savepoint: Option<savepoint::Savepoint>,
}

/// What the current call has written so far.
#[derive(Default)]
struct CallWrites {
    written: BTreeMap<StateKey, Option<Vec<u8>>>,
    appends: Vec<PendingAppend>,
}

struct PendingAppend {
    /// Index of the log in the overlay.
    log: usize,
    value: Value,
    /// Digest of the value.
    digest: Digest,
}

/// All changes of one block to the state.
#[derive(Default)]
pub struct Writes {
    /// New values of state keys, including each changed [`LogHead`]. `None` removes the key.
    pub state: Vec<(StateKey, Option<Vec<u8>>)>,
    /// The new root and the changed pages of the state's Merkle map.
    pub map: MapUpdate,
    /// What was appended to each log.
    pub logs: Vec<LogRun>,
}

impl Overlay {
    /// Creates an overlay without writes. `caches` must be empty, or come from the block that produced
    /// `base`.
    pub fn new(base: Arc<View>, caches: Caches, label_keys: Arc<[String]>) -> Self {
        Self {
            base,
            caches,
            label_keys,
            header_nodes: Vec::new(),
            written: BTreeMap::new(),
            places: HashMap::default(),
            logs: Vec::new(),
            call: CallWrites::default(),
            dropped: Vec::new(),
            savepoint: None,
        }
    }

    /// Reads a value, as the current call sees it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn get(&self, key: &StateKey) -> Result<Option<Vec<u8>>, StoreError> {
        if let Some(value) = self.call.written.get(key).or_else(|| self.written.get(key)) {
            return Ok(value.clone());
        }
        let mut cached = self.caches.values.borrow_mut();
        if let Some(value) = cached.get(key) {
            return Ok(Some(value.clone()));
        }
        let value = self.base.get(key)?;
        remember(&mut cached, key, value.as_ref());
        Ok(value)
    }

    /// Whether a key has a value, as the current call sees it. The value is not read.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn has(&self, key: &StateKey) -> Result<bool, StoreError> {
        match self.call.written.get(key).or_else(|| self.written.get(key)) {
            Some(value) => Ok(value.is_some()),
            None => Ok(self.base.digest(&key.hash())?.is_some()),
        }
    }

    /// Whether this configuration is in force, or was at any earlier height. Only digests are compared.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn was_in_force(&mut self, config: &NetworkConfig) -> Result<bool, StoreError> {
        // The configuration of the genesis is gone from the state after the first change, so take its digest
        // from the first header.
        let first = self.base.header(0)?.map(|header| header.config_root);
        Ok(first == Some(config.root()) || self.configs()?.contains(&Domain::Value.hash(&config.encode())))
    }

    /// Writes the configuration that is in force from this height on.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn put_config(&mut self, from: u64, config: &NetworkConfig) -> Result<(), StoreError> {
        let bytes = config.encode();
        self.configs()?.insert(Domain::Value.hash(&bytes));
        self.put_system(StateKey::config_from(from), bytes.clone());
        self.put_system(StateKey::config(), bytes);
        Ok(())
    }

    fn configs(&mut self) -> Result<&mut HashSet<Digest>, StoreError> {
        let configs = match self.caches.configs.take() {
            Some(configs) => configs,
            None => {
                let keys = self
                    .base
                    .keys(&StateKey::config_from(0), &StateKey::configs_end())?;
                let digests = keys
                    .iter()
                    .filter_map(|key| self.base.digest(&key.hash()).transpose());
                digests.collect::<Result<_, _>>()?
            }
        };
        Ok(self.caches.configs.insert(configs))
    }

    /// Writes or removes a value in the current call.
    pub fn set(&mut self, key: StateKey, value: Option<Vec<u8>>) {
        self.caches.keys.update(&key, value.is_some());
        if let Some(savepoint) = &mut self.savepoint {
            let earlier = self.call.written.remove(&key);
            savepoint.replaced.entry(key.clone()).or_insert(earlier);
        }
        self.call.written.insert(key, value);
    }

    /// Writes a system record directly into the block's writes, bypassing the current call. Use it only
    /// between calls.
    pub fn put_system(&mut self, key: StateKey, value: Vec<u8>) {
        self.caches.keys.update(&key, true);
        self.written.insert(key, Some(value));
    }

    /// Like [`Self::put_system`], but removes the record.
    pub fn remove_system(&mut self, key: StateKey) {
        self.caches.keys.update(&key, false);
        self.written.insert(key, None);
    }

    /// Makes sure that the [scan index](ScanIndex) covers a range. The first time, this reads all keys of the
    /// range.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn index(&mut self, range: &Range<StateKey>) -> Result<(), StoreError> {
        self.index_dropped()?;
        let index = &mut self.caches.keys;
        if range.is_empty() || index.covers(range) {
            return Ok(());
        }
        index.cover(range.clone(), self.base.keys(&range.start, &range.end)?);
        for layer in [&self.written, &self.call.written] {
            for (key, value) in layer.range(&range.start..&range.end) {
                index.update(key, value.is_some());
            }
        }
        Ok(())
    }

    /// Corrects the scan index for the keys whose writes were dropped.
    fn index_dropped(&mut self) -> Result<(), StoreError> {
        for key in std::mem::take(&mut self.dropped) {
            let exists = self.has(&key)?;
            self.caches.keys.update(&key, exists);
        }
        Ok(())
    }

    /// The first `limit` keys of a range, as the current call sees them. The range is [indexed](Self::index)
    /// afterwards.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn keys(&mut self, range: &Range<StateKey>, limit: usize) -> Result<Vec<StateKey>, StoreError> {
        self.index(range)?;
        Ok(self.caches.keys.keys(range).take(limit).cloned().collect())
    }

    /// Returns the first `limit` keys of a range with their values, like [`Self::keys`].
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn scan(
        &mut self,
        range: &Range<StateKey>,
        limit: usize,
    ) -> Result<Vec<(StateKey, Vec<u8>)>, StoreError> {
        let mut found = Vec::new();
        for key in self.keys(range, limit)? {
            found.extend(self.get(&key)?.map(|value| (key, value)));
        }
        Ok(found)
    }

    /// Appends to a log in the current call; returns the position. `digest` is that of the value.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn append(&mut self, log: StateKey, value: Value, digest: Digest) -> Result<u64, StoreError> {
        let log = self.open_log(log)?;
        let position = self.logs[log].length();
        self.logs[log].pending.push(self.call.appends.len());
        self.call.appends.push(PendingAppend { log, value, digest });
        Ok(position)
    }

    /// Returns a log's index in `logs`, and loads its head on first use.
    fn open_log(&mut self, key: StateKey) -> Result<usize, StoreError> {
        if let Some(place) = self.places.get(&key) {
            return Ok(*place);
        }
        // `peek` suffices: `finish` updates the entry's recency.
        let (hash, head) = match self.caches.heads.peek(&key) {
            Some(known) => known.clone(),
            None => {
                let hash = key.hash();
                (hash, self.base.log_head_hashed(&key, &hash)?)
            }
        };
        self.logs.push(BlockLog {
            key: key.clone(),
            hash,
            stored: head.length,
            head,
            entries: Vec::new(),
            pending: Vec::new(),
            nodes: Vec::new(),
        });
        let place = self.logs.len() - 1;
        self.places.insert(key, place);
        Ok(place)
    }

    /// Number of entries of a log, as the current call sees it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn length(&self, log: &StateKey) -> Result<u64, StoreError> {
        match self.places.get(log) {
            Some(place) => Ok(self.logs[*place].length()),
            None => match self.caches.heads.peek(log) {
                Some((_, head)) => Ok(head.length),
                None => Ok(self.base.log_head(log)?.length),
            },
        }
    }

    /// Entries of a log from `start`, as the current call sees them. Entries of the call itself carry
    /// `provenance`.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn read(
        &self,
        log: &StateKey,
        start: u64,
        limit: usize,
        provenance: &Provenance,
    ) -> Result<Vec<LogEntry>, StoreError> {
        let mut found = self.base.log_read(log, start, limit)?;
        let Some(place) = self.places.get(log) else {
            return Ok(found);
        };
        let BlockLog {
            stored,
            entries,
            pending,
            ..
        } = &self.logs[*place];
        // Go straight to the first wanted entry, so that a read is not slower in a long block or call.
        let first = start.max(*stored);
        let skipped = usize::try_from(first - stored).unwrap_or(usize::MAX);
        let block = entries.get(skipped..).unwrap_or_default().iter();
        let block = block.map(|entry| (&entry.provenance, &entry.value));
        let pending = pending
            .get(skipped.saturating_sub(entries.len())..)
            .unwrap_or_default()
            .iter();
        let pending = pending.map(|append| (provenance, &self.call.appends[*append].value));
        let wanted = (first..=u64::MAX).zip(block.chain(pending));
        for (position, (provenance, value)) in wanted.take(limit.saturating_sub(found.len())) {
            found.push(LogEntry {
                position,
                provenance: provenance.clone(),
                value: value.bytes().to_vec(),
            });
        }
        Ok(found)
    }

    /// Counts the current call's writes: values written or removed, and entries appended.
    pub fn writes_of_call(&self) -> u64 {
        (self.call.written.len() + self.call.appends.len()) as u64
    }

    /// Copies the values of the current call's log entries where a reference into the transaction would be
    /// [costly to read](Value::copy_if_costly).
    pub fn copy_costly_references(&mut self, transaction_bytes: usize) {
        for append in &mut self.call.appends {
            append.value.copy_if_costly(transaction_bytes);
        }
    }

    /// Bytes of the keys and values that the current call has written. For a log entry that only refers to
    /// the call's argument, only the log's name counts.
    pub fn bytes_of_call(&self) -> usize {
        let values = self.call.written.iter();
        let values = values.map(|(key, value)| key.local().len() + value.as_ref().map_or(0, Vec::len));
        let entries =
            self.call.appends.iter().map(|PendingAppend { log, value, .. }| {
                self.logs[*log].key.local().len() + value.own_bytes()
            });
        values.chain(entries).sum()
    }

    /// [`Self::writes_of_call`] and [`Self::bytes_of_call`] together.
    pub fn written_by_call(&self) -> Written {
        Written {
            writes: self.writes_of_call(),
            bytes: self.bytes_of_call() as u64,
        }
    }

    /// Drops what the current call has written, back to the savepoint if one is set.
    pub fn reset_call(&mut self) {
        if self.savepoint.is_some() {
            self.roll_back();
            return self.set_savepoint();
        }
        let keys = std::mem::take(&mut self.call.written).into_keys();
        self.dropped
            .extend(keys.filter(|key| self.caches.keys.tracks(key)));
        for append in self.call.appends.drain(..) {
            self.logs[append.log].pending.clear();
        }
        // Forget the logs that only this call has opened. A failed call is not charged for its writes, so the
        // logs' names must not keep using memory.
        while let Some(log) = self.logs.pop_if(|log| log.entries.is_empty()) {
            self.places.remove(&log.key);
        }
    }

    /// Commits the current call's writes to the block, and begins the next call.
    pub fn keep_call(&mut self, provenance: &Provenance) {
        self.written.extend(std::mem::take(&mut self.call.written));
        // A value appended to several logs has the same entry digest in each, so hash it once.
        let mut known: Option<(Digest, Digest)> = None;
        for PendingAppend { log, value, digest } in self.call.appends.drain(..) {
            let entry = match known {
                Some((of, entry)) if of == digest => entry,
                _ => LogEntry::digest(provenance, &digest),
            };
            known = Some((digest, entry));
            let log = &mut self.logs[log];
            log.pending.clear();
            let (position, nodes) = (log.head.length, &mut log.nodes);
            log.head.append_with(entry, |level, root| {
                nodes.extend(LogNode::kept(level, position, root));
            });
            log.entries.push(Appended {
                provenance: provenance.clone(),
                value,
            });
        }
    }

    /// Returns the block's writes with the new state root, and the caches for the next block.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn finish(mut self) -> Result<(Writes, Caches), StoreError> {
        self.index_dropped()?;
        let mut state: Vec<_> = self.written.into_iter().collect();
        for (key, value) in &state {
            remember(self.caches.values.get_mut(), key, value.as_ref());
        }
        let value = |value: &Vec<u8>| Domain::Value.hash(value);
        let changes = state.iter();
        let mut changes: Vec<MapChange> = changes
            .map(|(key, written)| (key.hash(), written.as_ref().map(value)))
            .collect();
        let mut logs = Vec::with_capacity(self.logs.len());
        for log in self.logs.into_iter().filter(|log| !log.entries.is_empty()) {
            let head = log.head.encode();
            changes.push((log.hash, Some(value(&head))));
            state.push((log.key.clone(), Some(head)));
            self.caches.heads.put(log.key, (log.hash, log.head));
            let items = log.entries.iter().map(|entry| LogItem {
                index: entry.provenance.index,
                value: entry.value.stored(),
            });
            logs.push(LogRun {
                first: log.stored,
                items: items.collect(),
                nodes: log.nodes,
                log: log.hash,
            });
        }
        if !self.header_nodes.is_empty() {
            logs.push(LogRun {
                log: StateKey::headers().hash(),
                first: 0,
                items: Vec::new(),
                nodes: self.header_nodes,
            });
        }
        let map = self.base.updated(changes)?;
        Ok((Writes { state, map, logs }, self.caches))
    }
}

/// Caches a key's newest value if it is small. Otherwise forgets the key.
fn remember(cache: &mut LruCache<StateKey, Vec<u8>>, key: &StateKey, value: Option<&Vec<u8>>) {
    match value.filter(|value| key.as_bytes().len() + value.len() <= MAX_CACHED) {
        Some(value) => cache.put(key.clone(), value.clone()),
        None => cache.pop(key),
    };
}

/// Most entries of a state cache. Each takes some hundred bytes.
const CACHE_ENTRIES: NonZeroUsize = NonZeroUsize::MIN.saturating_add(8191);

/// Returns an empty LRU cache. It allocates on demand, unlike `LruCache::new`.
fn state_cache<T>() -> LruCache<StateKey, T> {
    let mut cache = LruCache::unbounded();
    cache.resize(CACHE_ENTRIES);
    cache
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_store::{LedgerStore, StoreOptions};

    #[test]
    fn a_dropped_call_leaves_no_log_in_memory() {
        let directory = tempfile::tempdir().unwrap();
        let store = LedgerStore::open(directory.path(), &StoreOptions::default()).unwrap();
        let mut overlay = Overlay::new(Arc::new(store.view()), Default::default(), Arc::default());
        for name in [b"a", b"b", b"a"] {
            let log = StateKey::log("any", name);
            overlay
                .append(log, Value::Own(Arc::default()), Digest::ZERO)
                .unwrap();
        }
        overlay.reset_call();
        assert!(overlay.logs.is_empty() && overlay.places.is_empty());
    }
}
