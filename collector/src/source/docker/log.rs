//! Reads Podman's event log, which is ordered and reaches back as far as its file or journal allows. bollard
//! cannot request it without waiting for further events.

use super::super::EngineEvent;
use super::dialect::Dialect;
use super::endpoint::Endpoint;
use super::fault::{EngineError, Fault};
use super::memory;
use super::raw;
use super::told::Told;
use serde::Deserialize;
use std::collections::VecDeque;
use std::io;

/// Most events that are kept from the log. The newest are kept.
const MOST: usize = 16_384;
/// Most bytes of attributes that are kept from the log.
const MOST_BYTES: usize = 64 << 20;
/// The path of Podman's own `info` call, in the first API version that reports the event logger.
const INFO: &str = "/v4.0.0/libpod/info";
/// The error for a Podman that logs no events.
const NO_LOG: &str =
    "this Podman keeps no events: set `events_logger` to \"journald\" or \"file\" in containers.conf";

/// Reads the log from `since_nano` (Podman's clock) on, oldest first.
///
/// # Errors
/// The request fails, or the response holds something other than events.
pub async fn read(endpoint: &Endpoint, since_nano: i64) -> Result<Vec<EngineEvent>, EngineError> {
    let path = format!("{}&stream=false", path(since_nano));
    let mut told = Told::open(endpoint, Dialect::Podman, &path).await?;
    let size = |event: &EngineEvent| -> usize {
        let attributes = event.actor.attributes.iter().flatten();
        attributes.map(|(name, value)| name.len() + value.len()).sum()
    };
    let (mut events, mut bytes) = (VecDeque::new(), 0);
    while let Some(event) = told.next().await? {
        bytes += size(&event);
        events.push_back(event);
        while (events.len() > MOST || bytes > MOST_BYTES)
            && let Some(oldest) = events.pop_front()
        {
            bytes -= size(&oldest);
        }
    }
    Ok(events.into())
}

/// Checks that Podman logs events. Without a log its event stream stays silent, with no error.
///
/// # Errors
/// `events_logger` is `none`, or the request fails.
pub async fn check(endpoint: &Endpoint) -> Result<(), EngineError> {
    let info: Info = raw::json(endpoint, INFO).await?;
    match info.host.event_logger.as_str() {
        "none" => Err(Fault::from(io::Error::other(NO_LOG)).of(INFO)),
        _ => Ok(()),
    }
}

#[derive(Deserialize)]
struct Info {
    host: Host,
}

#[derive(Deserialize)]
struct Host {
    #[serde(rename = "eventLogger", default)]
    event_logger: String,
}

/// Returns the request path for container events from `since_nano` (Podman's clock) on. Podman sends no
/// response before the first event. The encoded filter is `{"type":["container"]}`.
pub fn path(since_nano: i64) -> String {
    let since = memory::seconds(since_nano);
    format!("/events?since={since}&filters=%7B%22type%22%3A%5B%22container%22%5D%7D")
}
