//! How a call ends.

/// The result of a contract call. It is deterministic: every peer gets the same.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The call succeeded, and its writes are kept.
    Accepted {
        /// The bytes that the contract returned.
        output: Vec<u8>,
        /// See [`Outcome::fuel`].
        fuel: u64,
    },
    /// The contract refused; its writes are dropped.
    Rejected {
        /// Whether the call breaks a rule, or repeats what another sender has reported.
        kind: RejectionKind,
        /// The contract's reason.
        message: String,
        /// See [`Outcome::fuel`].
        fuel: u64,
    },
    /// The contract failed; its writes are dropped.
    Failed {
        /// The kind of failure.
        kind: Failure,
        /// See [`Outcome::fuel`].
        fuel: u64,
        /// A one-sentence description of the failure.
        detail: String,
    },
}

impl Outcome {
    /// Fuel that the sender is charged. It can exceed the call's limit: see [`crate::Session`].
    pub fn fuel(&self) -> u64 {
        match self {
            Self::Accepted { fuel, .. } | Self::Rejected { fuel, .. } | Self::Failed { fuel, .. } => *fuel,
        }
    }

    pub(crate) fn plus_fuel(mut self, more: u64) -> Self {
        let (Self::Accepted { fuel, .. } | Self::Rejected { fuel, .. } | Self::Failed { fuel, .. }) =
            &mut self;
        *fuel = fuel.saturating_add(more);
        self
    }
}

/// What a contract's rejection means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RejectionKind {
    /// The call breaks a rule of the contract.
    Refused,
    /// The call reports something that another sender has already put on the ledger.
    Witness,
}

/// How a contract failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// The contract trapped: a panic, a division by zero, an access out of bounds.
    Trapped,
    /// The call used up its fuel.
    OutOfFuel,
    /// The contract asked for more memory than its limit.
    OutOfMemory,
    /// The contract nested its function calls too deeply.
    StackOverflow,
    /// The call's output exceeds its limit.
    OutputTooLarge,
    /// The call's writes exceed their limit, in number or in bytes.
    WriteLimit,
    /// The contract made a forbidden host call, such as a write in a query.
    IllegalAccess,
}

impl Failure {
    /// Returns a short name for messages.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Trapped => "trapped",
            Self::OutOfFuel => "out of fuel",
            Self::OutOfMemory => "out of memory",
            Self::StackOverflow => "stack overflow",
            Self::OutputTooLarge => "output too large",
            Self::WriteLimit => "write limit",
            Self::IllegalAccess => "illegal access",
        }
    }
}
