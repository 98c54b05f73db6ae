//! Executes ordered block proposals. Every peer gets the same block: the state comes from the store and the
//! time from the proposal, never from a clock or the network.
//!
//! ```text
//! block proposal ──► check_proposal, check_chain ──► Executor ──► Execution ──► LedgerStore
//!                                                       ▲                           │
//!                                     QueryRunner ◄─────┴────────── View ◄──────────┘
//! ```
//!
//! The [`Executor`] validates each envelope, runs its transactions in their contracts, and puts approved
//! governance proposals in force. A failed transaction is a result in the block. An [`ExecutionError`] is
//! this peer's own failure, and yields no block.
//!
//! Each module uses only the earlier ones: `contracts`, `state`, `governance`, `query`, `block`.
//! `executor.rs` puts them together.
//!
//! ```
//! use e2l_execution::{ExecutionError, Executor};
//! use e2l_ledger::{InForce, InspectedProposal, SignedProposal};
//! use e2l_store::LedgerStore;
//! use std::sync::Arc;
//!
//! /// Executes a checked block proposal, and stores its block.
//! fn apply(
//!     executor: &mut Executor,
//!     store: &LedgerStore,
//!     config: &mut InForce,
//!     proposal: SignedProposal,
//! ) -> Result<(), ExecutionError> {
//!     let (tip, state) = (store.tip()?, Arc::new(store.view()));
//!     let mut execution = executor.execute(InspectedProposal::of(proposal), &tip.header, config, state)?;
//!     store.write_block(execution.take_write())?;
//!     if let Some(next) = execution.next_config {
//!         *config = next;
//!     }
//!     Ok(())
//! }
//! ```

mod block;
mod contracts;
mod error;
mod executor;
mod governance;
mod query;
mod state;

pub use block::proposal_check::{ChainTip, VoidProposal, check_chain, check_proposal, is_preparing};
pub use block::signatures::SignatureCache;
pub use contracts::cache::Components;
pub use error::ExecutionError;
pub use executor::{Execution, Executor};
pub use query::host::{ReadRun, Reads};
pub use query::{QueryCall, QueryError, QueryRunner};
pub use state::overlay::Writes;
