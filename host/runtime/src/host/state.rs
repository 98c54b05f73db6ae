//! The interface through which a contract call accesses its state.

/// A failure to access the underlying state. It never becomes a call's outcome: the block is not executed.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct HostError(#[from] pub Box<dyn std::error::Error + Send + Sync>);

pub use crate::host::bindings::event2ledger::ledger::types::CallContext;

/// An entry of one of a contract's append-only logs, as the contract reads it.
#[derive(Debug, Clone)]
pub struct LogRecord {
    /// Position in the log, counted from 0.
    pub position: u64,
    /// Id of the transaction that appended the entry; 32 bytes.
    pub transaction_id: Vec<u8>,
    /// Common name in the sender's certificate.
    pub sender: String,
    /// The sender's actor.
    pub actor: String,
    /// The sender's role.
    pub role: String,
    /// Height of the block.
    pub height: u64,
    /// Index of the transaction in its block.
    pub index: u32,
    /// Time of the block, nanoseconds since the Unix epoch.
    pub block_time_nano: i64,
    /// The appended bytes.
    pub value: Vec<u8>,
}

/// Keys with their values.
pub type Pairs = Vec<(Vec<u8>, Vec<u8>)>;

/// A contract's access to its own keys and logs. Reads see the earlier writes of the block and of the current
/// call.
pub trait HostState: Send + 'static {
    /// Reads a value.
    ///
    /// # Errors
    /// The underlying state cannot be read. The same holds for all other methods.
    fn get(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, HostError>;

    /// Writes a value.
    fn put(&mut self, key: &[u8], value: Vec<u8>) -> Result<(), HostError>;

    /// Removes a value.
    fn delete(&mut self, key: &[u8]) -> Result<(), HostError>;

    /// Pairs with `start <= key < end` in key order, at most `limit`; an empty `end` means no upper bound.
    fn scan(&mut self, start: &[u8], end: &[u8], limit: usize) -> Result<Pairs, HostError>;

    /// Appends a value to a log; returns its position.
    fn append(&mut self, log: &[u8], value: Vec<u8>) -> Result<u64, HostError>;

    /// Appends a byte range of the call's argument to a log, and returns the entry's position. The runtime
    /// has already checked that the range lies within the argument.
    fn append_argument(&mut self, log: &[u8], offset: u32, length: u32) -> Result<u64, HostError>;

    /// Number of entries of a log.
    fn log_length(&mut self, log: &[u8]) -> Result<u64, HostError>;

    /// Entries of a log from `start`, at most `limit`.
    fn log_read(&mut self, log: &[u8], start: u64, limit: usize) -> Result<Vec<LogRecord>, HostError>;

    /// Returns the names of the labels by which containers are indexed, from the configuration, in ascending
    /// order.
    fn label_keys(&mut self) -> Vec<String>;

    /// Drops what the current call has written.
    fn reset(&mut self);
}

/// An empty state that ignores writes, for calls that need none, such as `describe`.
pub struct NoState;

impl HostState for NoState {
    fn get(&mut self, _: &[u8]) -> Result<Option<Vec<u8>>, HostError> {
        Ok(None)
    }
    fn put(&mut self, _: &[u8], _: Vec<u8>) -> Result<(), HostError> {
        Ok(())
    }
    fn delete(&mut self, _: &[u8]) -> Result<(), HostError> {
        Ok(())
    }
    fn scan(&mut self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<(Vec<u8>, Vec<u8>)>, HostError> {
        Ok(Vec::new())
    }
    fn append(&mut self, _: &[u8], _: Vec<u8>) -> Result<u64, HostError> {
        Ok(0)
    }
    fn append_argument(&mut self, _: &[u8], _: u32, _: u32) -> Result<u64, HostError> {
        Ok(0)
    }
    fn log_length(&mut self, _: &[u8]) -> Result<u64, HostError> {
        Ok(0)
    }
    fn log_read(&mut self, _: &[u8], _: u64, _: usize) -> Result<Vec<LogRecord>, HostError> {
        Ok(Vec::new())
    }
    fn label_keys(&mut self) -> Vec<String> {
        Vec::new()
    }
    fn reset(&mut self) {}
}
