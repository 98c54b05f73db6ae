//! Clients of a network's peers. No single peer is trusted: a call moves to the next peer when one fails, and answers can be verified
//! against the genesis.
//!
//! ```text
//! Verifier, verified_events    answers with proofs, checked by `e2l-reader`
//! LedgerClient                 the `Ledger` service, at whichever peer answers
//!   failover ─► roster ─► link   one call at one peer after another
//! AdministrationClient         tokens, enrolment and backups, at the own actor's peer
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
mod agreement;
mod block_events;
mod client;
mod config_changes;
mod event_filter;
mod events;
mod failover;
mod introduction;
mod link;
mod options;
mod roster;
mod source;
mod submit;
mod verified_events;

pub use administration::AdministrationClient;
pub use agreement::{Agreed, AgreementError, Said};
pub use block_events::{FoundEvents, block_events, log_events};
pub use client::LedgerClient;
pub use config_changes::introduce;
pub use event_filter::says_gap;
pub use events::EventStream;
pub use introduction::Introduction;
pub use link::PeerAddress;
pub use options::ClientOptions;
pub use source::{Verifier, VerifyError};
pub use submit::{Outcome, SubmitReceiver, SubmitSender, SubmitStream};
pub use verified_events::{VerifiedEvents, verified_events};

/// How far a leader can date a block before its batches without an alarm, in nanoseconds: five minutes.
/// Readers that select blocks by time look back this far.
pub const UNNOTICED_BACKDATING_NANO: i64 = 300_000_000_000;
