//! The wire of event2ledger: gRPC over mutual TLS.
//!
//! - [`wire`]: the generated messages and services.
//! - [`connect`], [`connect_lazy`]: one channel to one peer, whose certificate must be the expected one.
//! - [`LedgerClient`]: the `Ledger` service over several peers, with failover.
//! - [`AdministrationClient`]: enrolment, tokens and backups, at the own actor's peer.
//! - [`TlsIncoming`], [`serve`]: the accepting side, which survives what the network throws at it.
//! - [`serve_http`], [`serve_metrics`]: plain HTTP, and a program's metrics and health over it.
//! - [`load_settings`], [`start_log`], [`say_ready`], [`asked_to_stop`], [`Checkup`]: what daemons have in common.
//! - [`Verifier`]: reads that are proven.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod administration;
mod admission;
mod agreement;
mod backoff;
mod block_events;
mod bounded;
mod caller;
mod channel;
mod checkup;
mod client;
mod codec;
mod config_changes;
mod connection;
mod daemon_log;
mod distrust;
mod engine_of;
mod error;
mod event_filter;
mod events;
mod failover;
mod fair_turns;
mod framing;
mod handshakes;
mod hearing;
mod http2;
mod incoming;
mod introduction;
pub mod latency_bucket;
mod link;
mod local_http;
mod log_lines;
mod metrics;
mod monitoring;
mod open_files;
mod options;
pub mod pipe;
mod record;
mod remedy;
mod roster;
mod serve;
mod settings;
mod share;
mod source;
mod status;
mod stopping;
mod submit;
mod target;
mod threads;
mod tls_reason;
mod transport;
mod verified_events;
#[allow(
    missing_docs,
    clippy::all,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic
)]
pub mod wire;

pub use administration::AdministrationClient;
pub use agreement::{Agreed, AgreementError, Said};
pub use block_events::{FoundEvents, block_events, log_events};
pub use caller::caller;
pub use channel::{Channel, connect, connect_lazy};
pub use checkup::{Checkup, Unwritable, act_as_owner, check_writable};
pub use client::LedgerClient;
pub use config_changes::introduce;
pub use connection::TlsConnection;
pub use daemon_log::{LogError, exit_code, say_ready, start_log};
pub use engine_of::engine_of;
pub use error::ClientError;
pub use event_filter::says_gap;
pub use events::EventStream;
pub use incoming::{IncomingLimits, OpenConnections, TlsIncoming};
pub use introduction::Introduction;
pub use link::PeerAddress;
pub use local_http::serve_http;
pub use log_lines::Log;
pub use metrics::{Metrics, Series};
pub use monitoring::{MetricsError, MetricsOptions, Monitored, ask_health, serve_metrics};
pub use open_files::raise_open_file_limit;
pub use options::ClientOptions;
pub use record::RecordError;
pub use remedy::refusal_remedy;
pub use serve::{MAX_MESSAGE_BYTES, ledger_server, peering_server, serve};
pub use settings::{SettingsError, load_settings};
pub use share::{Reserved, Thread, make_room_for, outside_call, reserve, spawn_for_call};
pub use source::{Verifier, VerifyError};
pub use status::{refusal, refusal_status, shortened, status_refusal};
pub use stopping::{CaughtSignal, asked_to_stop};
pub use submit::{Outcome, SubmitReceiver, SubmitSender, SubmitStream};
pub use target::Target;
pub use threads::Threads;
pub use verified_events::{VerifiedEvents, verified_events};

/// How far a leader can date a block before its batches without an alarm, in nanoseconds: five minutes.
/// Readers that select blocks by time look back this far.
pub const UNNOTICED_BACKDATING_NANO: i64 = 300_000_000_000;
