//! Orders block proposals in one Raft group with fixed voters. This is the only crate that uses openraft.
//!
//! ```text
//! other nodes ── handle ──► guard ──► openraft ──► Application::apply
//!                                      ▲  │  └───► RaftLog
//!                          propose ────┘  └──────► Transport ──► other nodes
//! ```
//!
//! Raft tolerates crashes and trusts its leader, so [`RaftNode::handle`] validates every message before Raft
//! sees it. The replicated ledger is an [`Application`], and the network is a [`Transport`]. A snapshot is
//! only a pointer to a final block. A group's log continues the indexes and terms of the ledger's blocks.
//!
//! A leader that lies can leave a node with a log that Raft cannot continue. Nothing here repairs that
//! (docs/decisions/0020-safety-by-counting.md).
//!
//! Each module uses only those before it in this list: `interface`, `storage`, `guard`, `network`, `node`.
//!
//! ```
//! use e2l_consensus::{Application, RaftNode, RaftOptions, Transport};
//! use e2l_store::RaftLog;
//! use std::sync::Arc;
//!
//! /// Runs a group with one voter, and orders one block proposal.
//! async fn order(
//!     log: RaftLog,
//!     ledger: Arc<dyn Application>,
//!     transport: Arc<dyn Transport>,
//! ) -> Result<(), Box<dyn std::error::Error>> {
//!     let node = RaftNode::start(RaftOptions::new(1, [1].into()), log, ledger, transport).await?;
//!     node.leadership().wait_for(|now| now.is_leader()).await?;
//!     node.propose("a block proposal".into()).await?;
//!     node.shutdown().await;
//!     Ok(())
//! }
//! ```

// openraft's traits prescribe its error types, which are large.
#![allow(clippy::result_large_err)]
#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

#[doc(hidden)]
pub mod forge;
mod guard;
mod interface;
mod network;
mod node;
mod storage;

pub use guard::HandleError;
pub use interface::application::{
    Application, ApplicationError, Committed, Incoming, OrderedAt, Refusal, Retry, SnapshotPoint,
};
pub use interface::error::{ConsensusError, EncodingError, ProposeError};
pub use interface::leadership::{Leadership, RaftRole};
pub use interface::options::RaftOptions;
pub use interface::scheduler::{Job, Scheduler, Stopped, System, run_blocking};
pub use interface::transport::{MESSAGE_FORMAT, MessageKind, Transport, TransportError, UnknownMessage};
pub use node::{LogProgress, RaftNode};

#[doc(hidden)]
pub mod conformance {
    //! The adapters and the messages, for openraft's own test suite and for tests that forge messages.
    pub use crate::storage::log_store::LogStore;
    pub use crate::storage::state_machine::StateMachine;
    pub use crate::storage::types::{
        AppendEntriesResponse, Entry, EntryPayload, LeaderId, LogId, ORIGIN, Payload, Pointer,
        SnapshotMessage, TypeConfig, Vote, VoteRequest, decode, encode,
    };
}
