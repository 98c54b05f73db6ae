//! Ordering. The only crate that names openraft.
//!
//! Raft is crash-fault tolerant and trusts its leader; [`RaftNode::handle`] therefore judges every message
//! before Raft sees it. The ledger behind it is an [`Application`], the network a [`Transport`]. A Raft snapshot
//! is only a pointer to a final height.
//!
//! A [`RaftNode`] belongs to one group with fixed voters. The group's log continues the indexes and terms of the ledger's blocks.
//!
//! A leader that lies can leave a node with a log that Raft cannot continue. Nothing here repairs that
//! (docs/decisions/0020-safety-by-counting.md).

// openraft's errors are large, and its traits fix them.
#![allow(clippy::result_large_err)]
#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

mod answers;
mod application;
mod election_timer;
mod elections;
mod error;
#[doc(hidden)]
pub mod forge;
mod guard;
mod leadership;
mod log_start;
mod log_store;
mod members;
mod network;
mod node;
mod options;
mod recent_entries;
mod refused_leaders;
mod runtime;
mod scheduler;
mod state_machine;
mod tasks;
mod terms;
mod transport;
mod turns;
mod types;
mod window;

pub use application::{
    Application, ApplicationError, Committed, Incoming, OrderedAt, Refusal, Retry, SnapshotPoint,
};
pub use error::{ConsensusError, ProposeError};
pub use guard::HandleError;
pub use leadership::{Leadership, RaftRole};
pub use node::{RaftNode, Reach};
pub use options::RaftOptions;
pub use scheduler::{Job, Scheduler, Stopped, System, run_blocking};
pub use transport::{MESSAGE_FORMAT, MessageKind, Transport, TransportError, UnknownMessage};

#[doc(hidden)]
pub mod conformance {
    //! The adapters and the messages, for openraft's own test suite and for tests that forge messages.
    pub use crate::log_store::LogStore;
    pub use crate::network::SnapshotMessage;
    pub use crate::state_machine::StateMachine;
    pub use crate::types::{Payload, Pointer, TypeConfig, decode, encode};
}
