//! gRPC over mutual TLS between peers, collectors and clients. Either side may be hostile, so both bound the memory and time that the
//! other can cost them.
//!
//! ```text
//!   dial            accept      one channel to one peer; a listener and its limits
//!     └──► http2 ◄──┘           bodies over h2, with checks of each frame
//!     └──►  tls  ◄──┘           failures in words; revocation of open connections
//!          grpc                 messages, statuses, and each caller's share of memory
//! ```
//!
//! ```no_run
//! # async fn example(tls: std::sync::Arc<tokio_rustls::rustls::ClientConfig>) -> Result<(), e2l_transport::ClientError> {
//! use e2l_transport::{Target, connect, wire};
//!
//! let target = Target::new("peer.example.com:7051", tls)?;
//! let mut peer = wire::ledger_client::LedgerClient::new(connect(&target).await?);
//! let status = peer.status(wire::StatusRequest::default()).await;
//! println!("{}", status.map_err(|status| target.error(&status))?.get_ref().final_height);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod accept;
mod backoff;
mod dial;
mod grpc;
mod http2;
mod threads;
mod tls;

pub use accept::caller::caller;
pub use accept::connection::TlsConnection;
pub use accept::incoming::{IncomingLimits, OpenConnections, TlsIncoming};
pub use accept::open_files::raise_open_file_limit;
pub use accept::serve::{MAX_MESSAGE_BYTES, ledger_server, peering_server, serve};
pub use backoff::Backoff;
pub use dial::channel::{Channel, connect, connect_lazy};
pub use dial::target::Target;
pub use grpc::error::ClientError;
pub use grpc::record::RecordError;
pub use grpc::remedy::refusal_remedy;
pub use grpc::share::{Reserved, Thread, make_room_for, outside_call, reserve, spawn_for_call};
pub use grpc::status::{refusal, refusal_status, shortened, status_refusal};
pub use grpc::wire;
pub use threads::Threads;
