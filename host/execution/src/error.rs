//! What stops a peer from executing. None of these is a transaction's outcome: the block is not executed.

use e2l_ledger::{DecodeError, Digest};
use e2l_runtime::{AdmissionError, HostError, RuntimeError};
use e2l_store::StoreError;

/// Why a block could not be executed.
#[derive(Debug, thiserror::Error)]
pub enum ExecutionError {
    /// A resume does not hold.
    #[error("the resume cannot be executed: {0}")]
    Resume(#[from] e2l_ledger::governance::InvalidResume),
    /// The store cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The engine itself failed.
    #[error("the WebAssembly engine failed: {0}")]
    Runtime(#[source] RuntimeError),
    /// A record of the ledger's own state cannot be read.
    #[error("a system record of the state is corrupt: {0}; restore this peer from the others' blocks")]
    SystemRecord(#[from] DecodeError),
    /// The bytes of an active chaincode are not here.
    #[error(
        "chaincode `{name}` with digest {digest} is active, and its component is not in the chaincode \
         directory: put the file {digest}.wasm there"
    )]
    MissingComponent {
        /// Chaincode.
        name: String,
        /// Digest of the component.
        digest: Digest,
    },
    /// The file's bytes are not what the actors signed.
    #[error(
        "the component file of chaincode `{name}` has digest {found}, the actors signed {digest}: replace the file"
    )]
    WrongComponent {
        /// Chaincode.
        name: String,
        /// Digest that is active.
        digest: Digest,
        /// Digest of the file.
        found: Digest,
    },
    /// An active chaincode does not pass admission on this peer.
    #[error("chaincode `{name}` is active and is refused by this peer's engine: {source}")]
    Admission {
        /// Chaincode.
        name: String,
        /// Why.
        source: AdmissionError,
    },
    /// This peer's engine is not the one the actors agreed on.
    #[error(
        "the network executes with {expected}, this peer has {found}: install the release that has that \
         engine profile"
    )]
    EngineProfile {
        /// Agreed profile.
        expected: String,
        /// This peer's.
        found: String,
    },
}

/// Gives the store's own error, where that is why the engine stopped.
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
    /// Whether the ledger on disk is not what was written.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Store(error) => error.is_damage(),
            Self::SystemRecord(_) => true,
            _ => false,
        }
    }
}
