//! Carries gRPC's bodies over HTTP/2 streams, for both clients and servers.
//!
//! tonic's own transport cannot bound the memory that a malicious client or server makes it use. It queues
//! unread frames together with the buffers that they were read into, and it stops tracking a message once the
//! message is queued for sending. These modules use the `h2` library directly, so that every buffered byte
//! belongs to a call, and is dropped with that call (docs/decisions/0018-grpc-on-h2.md).

mod frame_rules;
mod frames;
pub(crate) mod idle_timeout;
mod inbound;
mod outbound;
mod task;

pub(crate) use frame_rules::FrameRules;
pub(crate) use inbound::Inbound;
pub(crate) use outbound::{bound_status, send_body};
pub(crate) use task::Task;

use h2::{Ping, PingPong};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// Interval between HTTP/2 pings. Pings keep an idle connection open, because each side closes a connection
/// that has been silent for too long.
pub(crate) const PING_PAUSE: Duration = Duration::from_secs(5);
/// Most calls that one connection has open.
pub(crate) const MAX_STREAMS: u32 = 128;
/// Most streams of one connection that `h2` may keep in memory. With more, the connection is closed or
/// replaced.
///
/// `h2` never frees a stream that was reset while it waited for the connection's window. An attacker could
/// pile up such streams.
pub(crate) const MAX_KEPT_STREAMS: usize = 512;
/// The flow-control window for streams that carry whole blocks over high-latency links, in bytes.
pub(crate) const LARGE_WINDOW: u32 = 4 << 20;

/// Pings the other side until the connection fails. This never returns, because the caller learns of the
/// failure from the connection itself.
pub(crate) async fn keep_alive(pings: Option<PingPong>) {
    if let Some(mut pings) = pings {
        loop {
            tokio::time::sleep(PING_PAUSE).await;
            if pings.ping(Ping::opaque()).await.is_err() {
                break;
            }
        }
    }
    std::future::pending().await
}

/// Converts a failure of a stream or connection into a gRPC status. The status has an error source, which
/// distinguishes it from a status sent by the other side.
pub(crate) fn broken(error: h2::Error) -> Status {
    // Drop a GOAWAY frame's debug text, which the other side controls.
    let error = error.reason().map_or(error, h2::Error::from);
    let mut status = match error.reason() {
        Some(h2::Reason::CANCEL) => Status::cancelled("the other side has cancelled the call"),
        _ => Status::unavailable(format!("the connection has failed: {error}")),
    };
    status.set_source(Arc::new(error));
    status
}
