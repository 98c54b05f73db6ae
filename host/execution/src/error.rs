//! Errors that stop a peer from executing a block. None of them is a transaction's result.

use e2l_ledger::{DecodeError, Digest};
use e2l_runtime::{AdmissionError, HostError, RuntimeError};
use e2l_store::StoreError;

/// Why a block could not be executed.
#[derive(Debug, thiserror::Error)]
pub enum ExecutionError {
    /// The resume block is invalid.
    #[error("the resume cannot be executed: {0}")]
    Resume(#[from] e2l_ledger::governance::InvalidResume),
    /// The store cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The execution engine itself failed.
    #[error("the WebAssembly engine failed: {0}")]
    Runtime(#[source] RuntimeError),
    /// A system record of the state cannot be decoded.
    #[error("a system record of the state is corrupt: {0}; restore this peer from the others' blocks")]
    SystemRecord(#[from] DecodeError),
    /// The component file of an active contract is missing.
    #[error(
        "chaincode `{name}` with digest {digest} is active, and its component is not in the chaincode \
         directory: put the file {digest}.wasm there"
    )]
    MissingComponent {
        /// Name of the contract.
        name: String,
        /// Digest of the component.
        digest: Digest,
    },
    /// A contract's component file differs from the one that the actors signed.
    #[error(
        "the component file of chaincode `{name}` has digest {found}, the actors signed {digest}: replace the file"
    )]
    WrongComponent {
        /// Name of the contract.
        name: String,
        /// Digest that the configuration names.
        digest: Digest,
        /// Digest of the file.
        found: Digest,
    },
    /// This peer's execution engine refuses to load an active contract.
    #[error("chaincode `{name}` is active and is refused by this peer's engine: {source}")]
    Admission {
        /// Name of the contract.
        name: String,
        /// Why admission failed.
        source: AdmissionError,
    },
    /// This peer's engine profile is not the one that the actors agreed on.
    #[error(
        "the network executes with {expected}, this peer has {found}: install the release that has that \
         engine profile"
    )]
    EngineProfile {
        /// The engine profile in the configuration.
        expected: String,
        /// This peer's engine profile.
        found: String,
    },
}

/// Unwraps a [`StoreError`] that a contract's state access has passed through the execution engine.
impl From<RuntimeError> for ExecutionError {
    fn from(error: RuntimeError) -> Self {
        match error {
            RuntimeError::Host(HostError(source)) => match source.downcast::<StoreError>() {
                Ok(store) => Self::Store(*store),
                Err(source) => Self::Runtime(RuntimeError::Host(HostError(source))),
            },
            error => Self::Runtime(error),
        }
    }
}

impl ExecutionError {
    /// Returns whether the error means that the ledger on disk is corrupt.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Store(error) => error.is_damage(),
            Self::SystemRecord(_) => true,
            _ => false,
        }
    }
}
