//! Blocks, from their proposal to their endorsement.
//!
//! The leader orders envelopes into a [`SignedProposal`], which Raft replicates as a [`PackedProposal`].
//! Executing it gives a [`Block`], whose [`Header`] each peer endorses with a [`SignedVote`]. The [`Genesis`]
//! is block 0.

mod executed;
mod genesis;
mod packed_proposal;
mod proposal;
mod vote;

pub use executed::{Block, EnvelopeOutcome, Header, TransactionResult, failures, transactions_root};
pub use genesis::{Approval, Genesis, GenesisError, GenesisFile};
pub use packed_proposal::{InspectedProposal, PackedProposal, PackedProposalError};
pub use proposal::{ProposalError, ProposalHeader, SignedProposal};
pub use vote::{SignedVote, Vote};
