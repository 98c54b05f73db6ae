//! Reads the state. Each value is checked against the Merkle map, and each page (tree node) of the map
//! against its parent, up to the state root in the view's header. So nothing that a read returns can have
//! been altered on disk.
//!
//! The map holds only hashes of keys, so it cannot say which keys lie in a range. If a key is deleted on
//! disk, a scan misses it, and only a [`StateCheck`](crate::StateCheck) notices.

use crate::disk::columns::{MAP, STATE};
use crate::disk::error::StoreError;
use crate::read::view::View;
use e2l_ledger::{Canonical, Digest, Domain, LogHead, MapPage, MerkleMap, PageRef, StateKey};
use std::sync::Arc;

impl MerkleMap for View {
    type Error = StoreError;

    fn root_page(&self) -> &PageRef {
        self.map()
    }

    fn page(&self, path: &[u8], hash: &Digest) -> Result<Arc<MapPage>, StoreError> {
        let cache = &self.pages().0;
        if let Some(page) = cache.lock().get(hash) {
            return Ok(Arc::clone(page));
        }
        let page = Arc::new(self.read_page(path, hash)?);
        cache.lock().put(*hash, Arc::clone(&page));
        Ok(page)
    }
}

impl View {
    /// Reads a page from disk, and checks its hash.
    pub(crate) fn read_page(&self, path: &[u8], hash: &Digest) -> Result<MapPage, StoreError> {
        let stored = self.read(MAP, path)?;
        stored
            .and_then(|bytes| MapPage::read(path, hash, &bytes))
            .ok_or_else(|| {
                let nibbles: String = path.iter().map(|nibble| format!("{nibble:x}")).collect();
                let why = "it is not the page that the state root commits to";
                self.database()
                    .condemn_state(MAP, format!("page /{nibbles}"), why)
            })
    }

    /// The value of a state key.
    ///
    /// # Errors
    /// The database cannot be read. The value is not the one that the state root commits to.
    pub fn get(&self, key: &StateKey) -> Result<Option<Vec<u8>>, StoreError> {
        self.get_hashed(key, &key.hash())
    }

    fn get_hashed(&self, key: &StateKey, hash: &Digest) -> Result<Option<Vec<u8>>, StoreError> {
        let Some(committed) = self.digest(hash)? else {
            return Ok(None);
        };
        match self.read(STATE, key.as_bytes())? {
            Some(value) if Domain::Value.hash(&value) == committed => Ok(Some(value.to_vec())),
            _ => Err(self.altered(key)),
        }
    }

    /// At most `limit` pairs with `start <= key < end`, in ascending order of key.
    ///
    /// # Errors
    /// The database cannot be read. A value is not the one that the state root commits to.
    pub fn scan(
        &self,
        start: &StateKey,
        end: &StateKey,
        limit: usize,
    ) -> Result<Vec<(StateKey, Vec<u8>)>, StoreError> {
        let mut found = Vec::new();
        if start >= end || limit == 0 {
            return Ok(found);
        }
        let mut iterator = self.iterate(STATE, start.as_bytes(), end.as_bytes())?;
        while let Some((key, value)) = iterator.item() {
            let key = StateKey::from_bytes(key.to_vec());
            if self.digest(&key.hash())? != Some(Domain::Value.hash(value)) {
                return Err(self.altered(&key));
            }
            found.push((key, value.to_vec()));
            // Stop before advancing the iterator, which would already read the next value.
            if found.len() == limit {
                break;
            }
            iterator.next();
        }
        self.finish(STATE, &iterator)?;
        Ok(found)
    }

    /// All state keys with `start <= key < end`, in ascending order. They are not checked until their values
    /// are read.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn keys(&self, start: &StateKey, end: &StateKey) -> Result<Vec<StateKey>, StoreError> {
        let mut keys = Vec::new();
        let mut iterator = self.iterate(STATE, start.as_bytes(), end.as_bytes())?;
        while let Some(key) = iterator.key() {
            keys.push(StateKey::from_bytes(key.to_vec()));
            iterator.next();
        }
        self.finish(STATE, &iterator).map(|()| keys)
    }

    /// Returns a log's length and Merkle hashes. A log without entries has the default [`LogHead`].
    ///
    /// # Errors
    /// As [`Self::get`].
    pub fn log_head(&self, log: &StateKey) -> Result<LogHead, StoreError> {
        self.log_head_hashed(log, &log.hash())
    }

    /// Like [`Self::log_head`], for a caller that has the key's `hash`.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub fn log_head_hashed(&self, log: &StateKey, hash: &Digest) -> Result<LogHead, StoreError> {
        let head = self
            .get_hashed(log, hash)?
            .map(|value| LogHead::decode(&value))
            .transpose();
        head.map(Option::unwrap_or_default).map_err(|error| {
            let name = format!("log {}", String::from_utf8_lossy(log.local()));
            self.database().corrupt(STATE, name, error)
        })
    }

    fn altered(&self, key: &StateKey) -> StoreError {
        let why = "its value is not the one that the state root commits to";
        self.database()
            .condemn_state(STATE, key.as_bytes().escape_ascii(), why)
    }
}
