//! Reads a container engine's backlog, the past events that it still has: Docker's last 256 events of all
//! kinds, or Podman's log.

use crate::base::clock::now_nano;
use crate::events::recent::{Fingerprint, fingerprint};
use crate::source::docker::api::dialect::Dialect;
use crate::source::docker::api::endpoint::Endpoint;
use crate::source::docker::api::engine::Engine;
use crate::source::docker::api::error::{EngineError, Fault};
use crate::source::docker::api::event_lines::EventResponse;
use crate::source::docker::api::http;
use crate::source::engine_event::EngineEvent;
use serde::Deserialize;
use std::collections::VecDeque;
use std::io;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Number of past events that Docker keeps.
pub const BACKLOG_EVENTS: usize = 256;
/// Added to the current time, so that `until` covers all events published so far. Nanoseconds.
const MARGIN: i64 = 5_000_000;
/// A request for past events without `until` never ends. Its answer counts as complete after this much
/// silence.
const QUIET: Duration = Duration::from_millis(300);
/// The answer to a request without `until` also counts as complete after this total time, even if events keep
/// coming.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// The request path for all past events that Docker keeps, followed by live events. `since` is not a real
/// time, because Docker searches backwards and stops at the first older event. If the clock was set back,
/// that would omit events.
const ALL: &str = "/events?since=1";

/// Whether the container engine's past events reach back to the last event that the collector has read.
#[derive(Debug, PartialEq, Eq)]
pub enum Continuity {
    /// The last event read is at this index of the backlog, so no later event is missing.
    Proven(usize),
    /// No event was read before, and none can have been missed.
    Fresh,
    /// Events may be missing, for this reason.
    Broken(&'static str),
}

/// The times that bound a request for past events. Container engine's clock, nanoseconds since the Unix
/// epoch.
#[derive(Debug, Clone, Copy)]
pub struct BacklogRange {
    /// The highest event time read so far.
    pub highest_nano: i64,
    /// The time from which Podman's log is requested.
    pub since_nano: i64,
}

/// Checks whether `past_events` reach back to `newest`, the last event read. If the collector may have been
/// subscribed before, `resumed` is the earliest time of that subscription, by the container engine's clock.
pub fn continuity(
    dialect: Dialect,
    past_events: &[EngineEvent],
    newest: Option<Fingerprint>,
    resumed: Option<i64>,
) -> Continuity {
    let place = newest.and_then(|newest| {
        past_events
            .iter()
            .rposition(|event| fingerprint_of(event.clone()) == Some(newest))
    });
    match place {
        Some(place) => Continuity::Proven(place),
        None if newest.is_none() && resumed.is_none_or(|since| reaches_back(past_events, since)) => {
            Continuity::Fresh
        }
        None if dialect == Dialect::Podman => {
            Continuity::Broken("the engine's log does not reach back to what was read last")
        }
        None if past_events.len() >= BACKLOG_EVENTS => {
            Continuity::Broken("not read for too long: the engine forgot events")
        }
        None => Continuity::Broken("the engine was restarted"),
    }
}

/// Returns whether the backlog covers everything since `since_nano`: it begins earlier, and its times never
/// go back.
fn reaches_back(past_events: &[EngineEvent], since_nano: i64) -> bool {
    past_events
        .first()
        .is_some_and(|first| first.time_nano < since_nano)
        && past_events.is_sorted_by_key(|event| event.time_nano)
}

/// Returns an event's fingerprint, or `None` for kinds that the ledger does not record.
pub fn fingerprint_of(event: EngineEvent) -> Option<Fingerprint> {
    event.normalise(1).ok().flatten().map(|event| fingerprint(&event))
}

/// Reads the backlog, oldest first.
///
/// # Errors
/// The request fails, or the response holds something other than events.
pub async fn read(
    address: &Endpoint,
    engine: &Engine,
    reach: BacklogRange,
) -> Result<Vec<EngineEvent>, EngineError> {
    if engine.dialect == Dialect::Podman {
        return read_podman_log(address, reach.since_nano).await;
    }
    read_docker(address, engine, reach, ALL).await
}

/// Like [`read`], but asks only for events at or after `since_nano` (the container engine's clock,
/// nanoseconds since the Unix epoch). Docker searches backwards and stops at the first older event, so the
/// answer can be incomplete.
///
/// # Errors
/// As [`read`].
pub async fn read_since(
    address: &Endpoint,
    engine: &Engine,
    reach: BacklogRange,
    since_nano: i64,
) -> Result<Vec<EngineEvent>, EngineError> {
    read_docker(
        address,
        engine,
        reach,
        &format!("/events?since={}", seconds(since_nano)),
    )
    .await
}

async fn read_docker(
    address: &Endpoint,
    engine: &Engine,
    reach: BacklogRange,
    path: &str,
) -> Result<Vec<EngineEvent>, EngineError> {
    let now = engine.nano(now_nano());
    let mut events = Vec::new();
    if reach.highest_nano <= now {
        // With `until`, Docker sends its backlog and closes the stream.
        let path = format!("{path}&until={}", seconds(now + MARGIN));
        let mut response = EventResponse::open(address, engine.dialect, &path).await?;
        while let Some(event) = response.next().await? {
            events.push(event);
        }
        return Ok(events);
    }
    // An event already read has a time in the future, so the clock was set back. `until` would exclude such
    // events, so ask without it.
    let mut response = EventResponse::open(address, engine.dialect, path).await?;
    let end = Instant::now() + MAX_WAIT;
    while let Ok(event) = timeout_at(end.min(Instant::now() + QUIET), response.next()).await
        && let Some(event) = event?
    {
        events.push(event);
    }
    Ok(events)
}

/// Returns the request path of a subscription: the backlog and then live events, of the recorded kinds only.
/// `since_nano` applies only to Podman.
pub fn subscription(dialect: Dialect, since_nano: i64) -> String {
    match dialect {
        Dialect::Docker => format!("{ALL}&filters=%7B%22type%22%3A%5B%22container%22%2C%22service%22%5D%7D"),
        Dialect::Podman => podman_path(since_nano),
    }
}

/// Formats nanoseconds since the Unix epoch as decimal seconds, for `since` and `until`.
pub fn seconds(nano: i64) -> String {
    format!("{}.{:09}", nano / 1_000_000_000, nano % 1_000_000_000)
}

/// Most events that are kept from Podman's log. The newest are kept.
const MAX_LOG_EVENTS: usize = 16_384;
/// Most bytes of attributes that are kept from Podman's log.
const MAX_LOG_BYTES: usize = 64 << 20;
/// The path of Podman's own `info` call, in the first API version that reports the event logger.
const INFO: &str = "/v4.0.0/libpod/info";
/// The error for a Podman that logs no events.
const NO_LOG: &str =
    "this Podman keeps no events: set `events_logger` to \"journald\" or \"file\" in containers.conf";

/// Reads Podman's log, starting at `since_nano` (Podman's clock), oldest first.
///
/// # Errors
/// The request fails, or the response holds something other than events.
async fn read_podman_log(endpoint: &Endpoint, since_nano: i64) -> Result<Vec<EngineEvent>, EngineError> {
    let path = format!("{}&stream=false", podman_path(since_nano));
    let mut response = EventResponse::open(endpoint, Dialect::Podman, &path).await?;
    let size = |event: &EngineEvent| -> usize {
        let attributes = event.actor.attributes.iter().flatten();
        attributes.map(|(name, value)| name.len() + value.len()).sum()
    };
    let (mut events, mut bytes) = (VecDeque::new(), 0);
    while let Some(event) = response.next().await? {
        bytes += size(&event);
        events.push_back(event);
        while (events.len() > MAX_LOG_EVENTS || bytes > MAX_LOG_BYTES)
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
pub async fn check_podman_log(endpoint: &Endpoint) -> Result<(), EngineError> {
    let info: Info = http::json(endpoint, INFO).await?;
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

/// Returns the request path for container events at or after `since_nano` (Podman's clock). Podman sends no
/// response before the first event. The encoded filter is `{"type":["container"]}`.
fn podman_path(since_nano: i64) -> String {
    let since = seconds(since_nano);
    format!("/events?since={since}&filters=%7B%22type%22%3A%5B%22container%22%5D%7D")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(kind: &str, number: usize) -> EngineEvent {
        let line = format!(
            r#"{{"Type":"{kind}","Action":"start","Actor":{{"ID":"a"}},"timeNano":{}}}"#,
            number + 1
        );
        EngineEvent::parse(&line).unwrap()
    }

    fn newest(number: usize) -> Option<Fingerprint> {
        fingerprint_of(event("container", number))
    }

    #[test]
    fn what_is_remembered_tells_a_restart_from_an_overrun() {
        let few: Vec<_> = (0..10).map(|number| event("container", number)).collect();
        let full: Vec<_> = (0..256).map(|number| event("container", number)).collect();
        assert_eq!(
            continuity(Dialect::Docker, &few, newest(7), Some(1)),
            Continuity::Proven(7)
        );
        assert_eq!(
            continuity(Dialect::Docker, &full, newest(0), None),
            Continuity::Proven(0)
        );
        assert_eq!(continuity(Dialect::Docker, &few, None, None), Continuity::Fresh);
        let reason = |past_events: &[EngineEvent], newest| match continuity(
            Dialect::Docker,
            past_events,
            newest,
            Some(1),
        ) {
            Continuity::Broken(why) => why,
            other => panic!("{other:?}"),
        };
        assert!(reason(&few, newest(300)).contains("restarted"));
        assert!(reason(&few, None).contains("restarted"));
        assert!(reason(&full, newest(300)).contains("forgot"));
    }

    #[test]
    fn an_engine_that_remembers_what_was_before_has_forgotten_nothing_since() {
        let few: Vec<_> = (0..10).map(|number| event("network", number)).collect();
        let of =
            |past_events: &[EngineEvent], since| continuity(Dialect::Docker, past_events, None, Some(since));
        assert_eq!(of(&few, 2), Continuity::Fresh);
        let restarted = Continuity::Broken("the engine was restarted");
        assert_eq!(of(&few, 1), restarted, "its first event is younger");
        assert_eq!(of(&[], 2), restarted);
        let set_back: Vec<_> = few[5..].iter().chain(&few[..5]).cloned().collect();
        assert_eq!(of(&set_back, 100), restarted, "its clock says nothing");
    }

    #[test]
    fn events_of_kinds_that_are_not_recorded_fill_its_memory_and_are_not_what_was_read() {
        let networks: Vec<_> = (0..256).map(|number| event("network", number)).collect();
        assert!(
            matches!(continuity(Dialect::Docker, &networks, newest(3), Some(1)), Continuity::Broken(why) if why.contains("forgot"))
        );
    }
}
