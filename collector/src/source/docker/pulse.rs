//! Whether an engine is there. One that hangs tells nothing, and its stream stays open.

use super::endpoint::Endpoint;
use super::fault::{EngineError, Fault};
use super::raw;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::timeout;

/// What costs an engine least to answer.
const PING: &str = "/_ping";

/// Asks it. `skips` is told where the stream may have lost its other end, and would not say so.
///
/// # Errors
/// It does not answer within `max_wait`, or a proxy before it says so.
pub async fn ask(engine: Endpoint, max_wait: Duration, skips: Arc<Notify>) -> Result<(), EngineError> {
    let answer = timeout(max_wait, raw::open(&engine, PING)).await;
    let fault = match answer.unwrap_or(Err(Fault::Silent(max_wait))) {
        Ok(_) => return Ok(()),
        // Somebody is there who does not let this be asked.
        Err(Fault::Status { status, .. }) if status.is_client_error() => return Ok(()),
        Err(fault) => fault.of(PING),
    };
    if !engine.is_local() {
        skips.notify_one();
    }
    Err(fault)
}
