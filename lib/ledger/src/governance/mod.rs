//! Governance: how the actors change contracts and configuration (docs/spec/governance.md).
//!
//! An administrator submits a [`GovernanceProposal`], which is a list of [`Change`]s. The other actors'
//! administrators approve or reject it, and its [`ProposalRecord`] tallies their votes. Once the lifecycle
//! policy is met, the changes apply from the next height. A contract that exports `prepare` first runs its
//! [`Preparation`]. A [`Resume`] restarts a ledger that cannot go on.
//!
//! All of these are calls to the built-in contract [`GOVERNANCE`], which peers execute natively and which no
//! deployed contract can replace.

mod change;
mod engines;
mod own_changes;
mod preparation;
mod proposal;
mod record;
mod resume;

pub use change::{Change, NewActor, ProposedChange, authorities_digest};
pub use engines::Engines;
pub use own_changes::OwnChanges;
pub use preparation::{
    KEYS_PER_CLEARING, Preparation, PreparationPhase, Preparations, Written, check_prepared_version,
    prepared_prefix,
};
pub use proposal::{CannotApply, Decision, GovernanceProposal, MAX_NOTE, Proposing, decided_by};
pub use record::{
    OpenProposal, ProposalIndex, ProposalRecord, ProposalStatus, Verdict, Vote as GovernanceVote, may_decide,
};
pub use resume::{ApprovedResume, InvalidResume, Resume, ResumeSigner};

/// Name of the built-in governance contract. No contract can be deployed under this name.
pub const GOVERNANCE: &str = "governance";

/// Maximum number of calls by one actor's administrators in a block. Bytes are no sufficient limit, because a
/// short call can cause the work of a large governance proposal or tariff.
pub const CALLS_PER_BLOCK: usize = 8;

/// Maximum size of an encoded governance proposal in bytes, excluding its components.
pub const PROPOSAL_MAX_BYTES: u64 = 65_536;

/// Functions of [`GOVERNANCE`].
pub mod function {
    /// Submits a governance proposal, and approves it for the proposer's actor. The argument is a
    /// [`Proposing`](super::Proposing).
    pub const PROPOSE: &str = "propose";
    /// Approves a governance proposal. The argument is a [`Decision`](super::Decision).
    pub const APPROVE: &str = "approve";
    /// Rejects a governance proposal. The argument is a [`Decision`](super::Decision).
    pub const REJECT: &str = "reject";
    /// Reports that the peer of a future voter has caught up. That peer signs the call, and the argument is
    /// the current config root. The actor votes from the next height on.
    pub const READY: &str = "ready";
    /// Declares the engine profiles of other releases that are installed beside a voter's peer. That peer
    /// signs the call, and the argument is [`Engines`](super::Engines).
    pub const CAN_EXECUTE: &str = "can_execute";
    /// Approves a [`Resume`](super::Resume), which is the argument. It counts only in the block of that
    /// resume.
    pub const RESUME: &str = "resume";
}
