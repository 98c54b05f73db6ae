//! The limits of each kind of call, and a call's view of the state: its contract's key space in the block's
//! overlay.

use crate::key_space::KeySpace;
use crate::overlay::{Overlay, SharedArgument, Value};
use crate::query_host::record;
use e2l_ledger::governance::Written;
use e2l_ledger::{Digest, Domain, Limits, Provenance};
use e2l_runtime::{CallLimits, HostError, HostState, LogRecord};
use e2l_store::StoreError;
use std::sync::Arc;

/// Fuel of a query, as a multiple of a transaction's. It can be higher because only one peer runs a query.
const QUERY_FUEL: u64 = 20;

/// Most bytes that a query may return.
const QUERY_OUTPUT_BYTES: usize = 4 << 20;

/// Write limits of one preparation step, in number and bytes, as a multiple of a transaction's.
const PREPARATION_WRITES: u32 = 4;

/// The limits of a transaction's call.
pub(crate) fn call_limits(limits: &Limits) -> CallLimits {
    CallLimits::of_transaction(limits.fuel_per_call)
}

/// The limits of a migration. A block's writes stay in memory until it is stored, so its `earlier` migrations count too.
pub(crate) fn migration_limits(limits: &Limits, earlier: Written) -> CallLimits {
    CallLimits {
        fuel: limits.migration_fuel(),
        writes: u32::try_from(limits.migration_writes.saturating_sub(earlier.writes)).unwrap_or(u32::MAX),
        write_bytes: size(limits.migration_write_bytes().saturating_sub(earlier.bytes)),
        ..call_limits(limits)
    }
}

/// The limits of one preparation step, which runs at the end of a block and may write as much as a few
/// transactions.
pub(crate) fn preparation_limits(limits: &Limits) -> CallLimits {
    let call = call_limits(limits);
    CallLimits {
        fuel: limits.preparation_fuel(),
        writes: call.writes.saturating_mul(PREPARATION_WRITES),
        write_bytes: call.write_bytes.saturating_mul(PREPARATION_WRITES as usize),
        ..call
    }
}

/// The limits of a query.
pub(crate) fn query_limits(limits: &Limits) -> CallLimits {
    CallLimits {
        fuel: limits.fuel_per_call.saturating_mul(QUERY_FUEL),
        output_bytes: QUERY_OUTPUT_BYTES,
        writes: 0,
        write_bytes: 0,
        ..call_limits(limits)
    }
}

fn size(limit: u64) -> usize {
    usize::try_from(limit).unwrap_or(usize::MAX)
}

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

fn failed(error: StoreError) -> HostError {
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
