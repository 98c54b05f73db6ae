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

pub use crate::config::limits::PROPOSAL_MAX_BYTES;
pub use crate::config::{GOVERNANCE, function};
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

/// Maximum number of calls by one actor's administrators in a block. A limit on bytes is not enough, because
/// even a short call can make peers process a large governance proposal or tariff.
pub const CALLS_PER_BLOCK: usize = 8;
