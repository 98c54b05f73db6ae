//! Errors of the test ledger itself. A failure of the contract is not an error, but a `TestOutcome`.

use e2l_execution::{ExecutionError, VoidProposal};
use e2l_identity::IdentityError;
use e2l_ledger::{ConfigError, InvalidName};
use e2l_runtime::RuntimeError;
use e2l_store::StoreError;
use std::io;

/// Why a test call could not be executed at all.
#[derive(Debug, thiserror::Error)]
pub enum TestError {
    /// The ledger's temporary directory cannot be created.
    #[error("cannot make a directory for the ledger under test: {0}; free space where TMPDIR points")]
    Directory(io::Error),
    /// The thread that executes the contract cannot be started.
    #[error("cannot start a thread for the contract: {0}; check `ulimit -u` and `ulimit -v`")]
    Thread(io::Error),
    /// The thread that executes the contract has panicked.
    #[error("executing the contract crashed: report this as a defect of event2ledger")]
    Crashed,
    /// A caller's name is not valid.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// A caller's actor was not named when the ledger was created.
    #[error("`{0}` is not an actor of this ledger: name it when the ledger is made")]
    Actor(String),
    /// A caller's key or certificate cannot be created.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// A genesis with this contract is not valid.
    #[error("no network can have this contract: {0}")]
    Config(#[from] ConfigError),
    /// The calls do not fit into a block.
    #[error("the calls of one block do not fit into it: {0}; put fewer or smaller ones together")]
    Void(#[from] VoidProposal),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The execution engine failed.
    #[error(transparent)]
    Runtime(#[from] RuntimeError),
    /// The block cannot be executed.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
}
