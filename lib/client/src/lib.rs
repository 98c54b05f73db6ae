//! Clients of a network's peers.
//!
//! No single peer is trusted: a call moves to the next peer when one fails, and answers can be verified
//! against the genesis. Each module uses only those below it:
//!
//! ```text
//! events           filters a block's events; `verified_events` streams them with proofs
//! ledger           `LedgerClient` calls the `Ledger` service; `Verifier` checks its answers
//! administration   `AdministrationClient`: tokens, enrolment and backups, at the own actor's peer
//! peers            the list of peers, and failover between them
//! ```
//!
//! ```no_run
//! # async fn example(client: e2l_client::LedgerClient) -> Result<(), e2l_transport::ClientError> {
//! let status = client.status().await?;
//! println!("{}'s peer has {} final blocks", status.actor, status.final_height);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod administration;
mod error;
mod events;
mod ledger;
mod peers;

pub use administration::AdministrationClient;
pub use error::VerifyError;
pub use events::block::{FoundEvents, block_events, log_events};
pub use events::filter::says_gap;
pub use events::verified::{VerifiedEvents, verified_events};
pub use ledger::agreement::{Agreed, AgreementError, PeerAnswer};
pub use ledger::client::LedgerClient;
pub use ledger::event_stream::EventStream;
pub use ledger::submit::{Outcome, SubmitReceiver, SubmitSender, SubmitStream};
pub use ledger::verifier::Verifier;
pub use peers::introduction::{Introduction, introduce};
pub use peers::link::PeerAddress;
pub use peers::options::ClientOptions;

/// How far a leader can backdate a block without causing an alarm, in nanoseconds: five minutes. It is
/// measured from the creation of the block's batches. Readers that select blocks by time start this much
/// earlier.
pub const UNNOTICED_BACKDATING_NANO: i64 = 300_000_000_000;
