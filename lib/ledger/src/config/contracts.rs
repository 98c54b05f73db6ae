//! The reserved names of contracts, and of their functions.

/// Contract name of the collector component, which decides what collectors record.
pub const COLLECTOR: &str = "collector";

/// Name of the collector component's query. It takes one event from the container engine, and answers how to
/// record it.
pub const RECORD: &str = "record";

/// Name of the built-in governance contract. No contract can be deployed under this name.
pub const GOVERNANCE: &str = "governance";

/// Functions of [`GOVERNANCE`].
pub mod function {
    /// Submits a governance proposal, and approves it for the proposer's actor. The argument is a
    /// [`Proposing`](crate::governance::Proposing).
    pub const PROPOSE: &str = "propose";
    /// Approves a governance proposal. The argument is a [`Decision`](crate::governance::Decision).
    pub const APPROVE: &str = "approve";
    /// Rejects a governance proposal. The argument is a [`Decision`](crate::governance::Decision).
    pub const REJECT: &str = "reject";
    /// Reports that a future voter's peer has caught up with the ledger. That peer signs the call, and the
    /// argument is the current configuration's digest. The peer's actor votes from the next height on.
    pub const READY: &str = "ready";
    /// Declares the engine profiles to which a voter's peer could switch, because other releases are
    /// installed on its host. That peer signs the call, and the argument is
    /// [`Engines`](crate::governance::Engines).
    pub const CAN_EXECUTE: &str = "can_execute";
    /// Approves a [`Resume`](crate::governance::Resume), which is the argument. The call is valid only in
    /// that resume's own block.
    pub const RESUME: &str = "resume";
}
