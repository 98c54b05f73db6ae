//! gRPC over mutual TLS between peers, collectors and clients.
//!
//! Either side may be hostile, so each bounds the memory and time that the other can cost it. A client names
//! a peer with a [`Target`] and calls it over a [`Channel`]. A server passes a [`TlsIncoming`] to [`serve`].
//! Each module uses only those below it:
//!
//! ```text
//! dial, accept   the client side; the server side and its limits
//! http2, tls     bodies over h2, with frame checks; TLS errors and revocation
//! grpc           messages, statuses, errors, and each caller's quota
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
pub use accept::incoming::{OpenConnections, TlsIncoming};
pub use accept::limits::{IncomingLimits, raise_open_file_limit};
pub use accept::serve::{ledger_server, peering_server, serve};
pub use backoff::Backoff;
pub use dial::channel::{Channel, connect, connect_lazy};
pub use dial::target::Target;
pub use grpc::error::{ClientError, refusal_remedy};
pub use grpc::framing::MAX_MESSAGE_BYTES;
pub use grpc::quota::{Reserved, Thread, make_room_for, outside_call, reserve, spawn_for_call};
pub use grpc::record::RecordError;
pub use grpc::status::{halted, refusal, refusal_status, shortened, status_refusal};
pub use grpc::wire;
pub use threads::Threads;
