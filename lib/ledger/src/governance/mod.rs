//! How the actors change together what the ledger does: contracts and configuration.
//!
//! An admin proposes, the actors' admins approve or reject, and when the lifecycle policy is met the changes are in
//! force from the next height; contracts that export `prepare` come into force when they are prepared. All of it are calls to the
//! chaincode [`GOVERNANCE`], which every peer executes by the rules here and which no component can replace.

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

/// Name of the chaincode that changes the network; no contract can be deployed under it.
pub const GOVERNANCE: &str = "governance";

/// Most calls of one actor's admins that a block executes. A short call can take the work of a large proposal or tariff.
pub const CALLS_PER_BLOCK: usize = 8;

/// Bytes that a proposal may have besides its components.
pub const PROPOSAL_MAX_BYTES: u64 = 65_536;

/// Functions of [`GOVERNANCE`].
pub mod function {
    /// Proposes changes; the argument is a [`Proposing`](super::Proposing). The proposer's actor approves with it.
    pub const PROPOSE: &str = "propose";
    /// Approves a proposal; the argument is a [`Decision`](super::Decision).
    pub const APPROVE: &str = "approve";
    /// Rejects a proposal; the argument is a [`Decision`](super::Decision).
    pub const REJECT: &str = "reject";
    /// Says that the peer of an actor that is to vote has caught up with the others; signed by that peer itself. The argument is
    /// the current config root. The actor votes from the next height on.
    pub const READY: &str = "ready";
    /// Names the engines of other releases that are installed beside a peer; signed by that peer, whose actor votes. The argument is
    /// [`Engines`](super::Engines).
    pub const CAN_EXECUTE: &str = "can_execute";
    /// Approves a [`Resume`](super::Resume), which is the argument. It counts only in the block of that resume.
    pub const RESUME: &str = "resume";
}
