//! State access for a contract call that may write. The call sees only its contract's keys, through the
//! block's [`Overlay`].

use crate::state::key_space::KeySpace;
use crate::state::overlay::{Overlay, SharedArgument, Value};
use e2l_ledger::{Digest, Domain, LogEntry, NetworkConfig, Provenance};
use e2l_runtime::{HostError, HostState, LogRecord};
use e2l_store::StoreError;
use std::sync::Arc;

/// The state access of one writing call, as the execution engine uses it.
pub(crate) struct CallHost {
    overlay: Box<Overlay>,
    keys: KeySpace,
    provenance: Provenance,
    argument: SharedArgument,
    argument_digest: Digest,
}

impl CallHost {
    /// Creates the state access for a call of the contract `chaincode`.
    pub(crate) fn new(
        overlay: Box<Overlay>,
        chaincode: Arc<str>,
        provenance: Provenance,
        (argument, argument_digest): (SharedArgument, Digest),
    ) -> Self {
        Self {
            overlay,
            keys: KeySpace::new(chaincode),
            provenance,
            argument,
            argument_digest,
        }
    }

    pub(crate) fn into_overlay(self) -> Box<Overlay> {
        self.overlay
    }
}

pub(crate) fn failed(error: StoreError) -> HostError {
    HostError(Box::new(error))
}

impl HostState for CallHost {
    fn get(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, HostError> {
        self.overlay.get(&self.keys.key(key)).map_err(failed)
    }

    fn put(&mut self, key: &[u8], value: Vec<u8>) -> Result<(), HostError> {
        self.overlay.set(self.keys.key(key), Some(value));
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) -> Result<(), HostError> {
        self.overlay.set(self.keys.key(key), None);
        Ok(())
    }

    fn scan(&mut self, start: &[u8], end: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Vec<u8>)>, HostError> {
        let (start, end) = self.keys.range(start, end);
        // Index all keys of the contract at once. Otherwise each new range would be read from the database.
        self.overlay.index(&self.keys.all()).map_err(failed)?;
        let found = self.overlay.scan(&(start..end), limit).map_err(failed)?;
        Ok(found
            .into_iter()
            .map(|(key, value)| (key.local().to_vec(), value))
            .collect())
    }

    fn append(&mut self, log: &[u8], value: Vec<u8>) -> Result<u64, HostError> {
        let digest = Domain::Value.hash(&value);
        self.overlay
            .append(self.keys.log(log), Value::Own(value.into()), digest)
            .map_err(failed)
    }

    fn append_argument(&mut self, log: &[u8], offset: u32, length: u32) -> Result<u64, HostError> {
        let range = offset as usize..offset as usize + length as usize;
        let bytes = self.argument.bytes();
        let digest = if range == (0..bytes.len()) {
            self.argument_digest
        } else {
            Domain::Value.hash(bytes.get(range.clone()).unwrap_or_default())
        };
        let value = Value::Argument(self.argument.clone(), range);
        self.overlay
            .append(self.keys.log(log), value, digest)
            .map_err(failed)
    }

    fn log_length(&mut self, log: &[u8]) -> Result<u64, HostError> {
        self.overlay.length(&self.keys.log(log)).map_err(failed)
    }

    fn log_read(&mut self, log: &[u8], start: u64, limit: usize) -> Result<Vec<LogRecord>, HostError> {
        let found = self
            .overlay
            .read(&self.keys.log(log), start, limit, &self.provenance)
            .map_err(failed)?;
        Ok(found.into_iter().map(record).collect())
    }

    fn label_keys(&mut self) -> Vec<String> {
        self.overlay.label_keys.to_vec()
    }

    fn reset(&mut self) {
        self.overlay.reset_call();
    }
}

/// Converts a stored log entry to the form that a contract reads.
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

/// Returns the names of the labels by which contracts index containers, from the configuration.
pub(crate) fn label_keys(config: &NetworkConfig) -> Arc<[String]> {
    config.labels.iter().cloned().collect()
}
