//! The errors of appending a block, and of reading a sender's head (the record of its last executed batch).

use e2l_execution::ExecutionError;
use e2l_ledger::DecodeError;
use e2l_store::StoreError;

/// Why a block cannot be appended. Every variant except [`ChainError::Foreign`] stops the peer.
#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    /// Execution failed.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A block that another peer sent is not acceptable.
    #[error("block {height} that another peer sent is not acceptable: {why}")]
    Foreign {
        /// The block's height.
        height: u64,
        /// The check that has failed.
        why: String,
    },
    /// The executor thread has stopped.
    #[error("the execution thread has stopped: see the peer's log for the reason")]
    Stopped,
}

impl From<HeadError> for ChainError {
    fn from(error: HeadError) -> Self {
        match error {
            HeadError::Store(error) => error.into(),
            HeadError::Record(error) => ExecutionError::from(error).into(),
        }
    }
}

/// Why a sender's head, the record of its last executed batch, cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum HeadError {
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The record cannot be decoded.
    #[error(transparent)]
    Record(#[from] DecodeError),
}
