//! Why a component is not admitted.

/// Why a component is refused.
#[derive(Debug, thiserror::Error)]
pub enum AdmissionError {
    /// The component has too many bytes.
    #[error("the component has {found} bytes, at most {limit} are allowed")]
    Size {
        /// Bytes found.
        found: u64,
        /// Bytes allowed.
        limit: u64,
    },
    /// The bytes are not a WebAssembly component.
    #[error("this is not a WebAssembly component: {0}; build it with `e2l chaincode build`")]
    NotAComponent(String),
    /// The component fails validation, or uses a WebAssembly feature that is switched off.
    #[error("the component is not valid under the network's engine profile: {0}")]
    Invalid(String),
    /// The component imports an interface that the host does not offer.
    #[error(
        "the component imports `{0}`: a contract may import event2ledger:ledger/state, /logs and /network and nothing else"
    )]
    ForeignImport(String),
    /// The component exceeds a static limit.
    #[error("the component has {found} {what}, at most {limit} are allowed")]
    Limit {
        /// What was counted, in the plural.
        what: &'static str,
        /// Number found.
        found: u64,
        /// Number allowed.
        limit: u64,
    },
    /// The compiler rejects the component, and would on every peer.
    #[error("the component cannot be compiled: {0}")]
    Compile(String),
    /// This machine failed to compile the component, for example for lack of memory. Other peers may succeed.
    #[error("this machine cannot compile the component now: {0}")]
    Host(String),
    /// The component's imports or exports do not match any contract world.
    #[error(
        "the component is not a contract: {0}; its world must be contract, \
         migrating-contract or preparing-contract of event2ledger:ledger@1.0.0"
    )]
    World(String),
}

impl AdmissionError {
    /// Returns whether the error is deterministic, so that every peer with this engine profile gets it.
    /// Otherwise this machine is at fault.
    pub fn is_verdict(&self) -> bool {
        !matches!(self, Self::Host(_))
    }

    /// Returns the text that the ledger records for an error of [`check_contract`](crate::check_contract).
    /// Messages from libraries are left out, because they can differ between processes.
    pub fn for_the_ledger(&self) -> String {
        let what = match self {
            Self::Size { .. } | Self::ForeignImport(_) | Self::Limit { .. } | Self::World(_) => {
                return self.to_string();
            }
            Self::NotAComponent(_) => "this is not a WebAssembly component",
            Self::Invalid(_) => "the component is not valid under the network's engine profile",
            Self::Compile(_) | Self::Host(_) => "the component cannot be compiled",
        };
        format!("{what}: build it with `e2l chaincode build`")
    }
}

pub(crate) fn limit(what: &'static str, found: u64, limit: u64) -> Result<(), AdmissionError> {
    if found <= limit {
        Ok(())
    } else {
        Err(AdmissionError::Limit { what, found, limit })
    }
}

pub(crate) fn invalid(error: wasmparser::BinaryReaderError) -> AdmissionError {
    AdmissionError::Invalid(error.message().to_owned())
}

/// Returns the number of bytes in a part of a component.
pub(crate) fn length(part: std::ops::Range<u64>) -> u64 {
    part.end - part.start
}
