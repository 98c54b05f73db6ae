//! The gRPC services of a peer. It owns no facts.
//!
//! ```text
//!   call ─► who calls, and may that role do this ─► bounds of the request ─► the room that knows ─► answer, or status
//! ```
//!
//! `Ledger` is for all members, `Peering` for peers, and `Administration` for its own actor. The caller's certificate comes with the request: TLS has verified it.

mod access;
mod administration;
mod announcements;
mod collectors;
mod duplicate;
mod events;
mod forwarded;
mod kept;
mod ledger;
mod peering;
mod query;
mod submit;

pub use administration::AdministrationApi;
pub use ledger::LedgerApi;
pub use peering::PeeringApi;
