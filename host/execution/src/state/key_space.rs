//! A contract's own part of the state.

use e2l_ledger::StateKey;
use std::ops::Range;
use std::sync::Arc;

/// Maps one contract's local key and log names to state keys.
pub(crate) struct KeySpace {
    chaincode: Arc<str>,
}

impl KeySpace {
    pub(crate) fn new(chaincode: Arc<str>) -> Self {
        Self { chaincode }
    }

    /// Returns the state key of one of the contract's values.
    pub(crate) fn key(&self, key: &[u8]) -> StateKey {
        StateKey::value(&self.chaincode, key)
    }

    /// Returns the state key under which the length and Merkle hashes of one of the contract's logs are
    /// stored.
    pub(crate) fn log(&self, log: &[u8]) -> StateKey {
        StateKey::log(&self.chaincode, log)
    }

    /// Returns the range of all the contract's values.
    pub(crate) fn all(&self) -> Range<StateKey> {
        self.key(&[])..StateKey::values_end(&self.chaincode)
    }

    /// The keys that begin with `prefix`, which must end in a slash.
    pub(crate) fn below(&self, prefix: &str) -> Range<StateKey> {
        let name = prefix.strip_suffix('/').unwrap_or(prefix);
        // `0` is the character after `/` in ASCII.
        let end = format!("{name}0");
        self.key(prefix.as_bytes())..self.key(end.as_bytes())
    }

    /// Returns the inclusive start and exclusive end of a scan. An empty `end` means no upper bound. The
    /// start may be above the end, if the contract asks for that.
    pub(crate) fn range(&self, start: &[u8], end: &[u8]) -> (StateKey, StateKey) {
        let end = if end.is_empty() {
            StateKey::values_end(&self.chaincode)
        } else {
            self.key(end)
        };
        (self.key(start), end)
    }
}
