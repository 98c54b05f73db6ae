//! Pings the container engine. A hung container engine keeps its event stream open, but sends nothing.

use super::endpoint::Endpoint;
use super::error::{EngineError, Fault};
use super::http;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::timeout;

/// The path of the cheapest request.
const PING: &str = "/_ping";

/// Pings the container engine. If the ping to a remote container engine fails, its event stream may have died
/// without an error. `skips` is then notified, so that the collector subscribes again.
///
/// # Errors
/// No response arrives within `max_wait`, the connection fails, or the status is a server error.
pub async fn ask(engine: Endpoint, max_wait: Duration, skips: Arc<Notify>) -> Result<(), EngineError> {
    let answer = timeout(max_wait, http::open(&engine, PING)).await;
    let fault = match answer.unwrap_or(Err(Fault::Silent(max_wait))) {
        Ok(_) => return Ok(()),
        // A 4xx status shows that the server is alive, although it forbids the ping.
        Err(Fault::Status { status, .. }) if status.is_client_error() => return Ok(()),
        Err(fault) => fault.of(PING),
    };
    if !engine.is_local() {
        skips.notify_one();
    }
    Err(fault)
}
