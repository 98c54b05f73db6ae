//! The peer's gRPC services. This room has no state of its own.
//!
//! ```text
//!   call ─► authorize the caller's role ─► check limits ─► ask the owning room ─► reply or status
//! ```
//!
//! - [`LedgerApi`] serves all members: submission, queries, proofs and status.
//! - [`PeeringApi`] serves the other peers: Raft, forwarding, announcements and fetching.
//! - [`AdministrationApi`] serves this peer's own actor: enrolment, tokens and backups.
//!
//! Each request carries its caller's certificate, which TLS has verified. `access` checks it again for each
//! call.

mod access;
mod administration;
mod announcements;
mod collectors;
mod duplicate;
mod errors;
mod events;
mod forwarded;
mod ledger;
mod peering;
mod query;
mod records;
mod submit;

pub use administration::AdministrationApi;
pub use ledger::LedgerApi;
pub use peering::PeeringApi;
