//! Errors of the host, which stop a peer. A contract's own failure is an [`Outcome`](crate::Outcome) instead.

use crate::host::state::HostError;

/// The engine or the host failed: there is no outcome, and the block must not be executed further.
#[derive(Debug, thiserror::Error)]
pub enum RuntimeError {
    /// The engine cannot be set up on this machine.
    #[error("the WebAssembly engine cannot be set up: {0}")]
    Engine(String),
    /// The underlying state cannot be read or written.
    #[error("a contract's state cannot be accessed: {0}")]
    Host(#[from] HostError),
    /// A component that was admitted cannot be instantiated.
    #[error("an admitted component cannot be instantiated: {0}")]
    Instantiate(String),
    /// The contract's `describe` function failed.
    #[error("the component's `describe` failed: {0}")]
    Describe(String),
    /// A migration was requested of a contract that exports no `migrate`.
    #[error("the contract exports no `migrate`: only one whose `Admitted::migrates` says so may be asked")]
    NoMigration,
    /// A preparation was requested of a contract that exports no `prepare`.
    #[error("the contract exports no `prepare`: only one whose `Admitted::prepares` says so may be asked")]
    NoPreparation,
}
