//! The two gRPC services of a peer. It owns no facts.
//!
//! ```text
//!   call ─► who calls, and may that role do this ─► bounds of the request ─► the room that knows ─► answer, or status
//! ```
//!
//! `Ledger` is for all members, and `Peering` for peers. The caller's certificate comes with the request: TLS has verified it.

mod access;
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

pub use ledger::LedgerApi;
pub use peering::PeeringApi;
