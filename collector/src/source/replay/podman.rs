//! An event as `podman events --format json` writes it. Podman's API writes Docker's form instead.

use crate::events::labels::{Labels, bound};
use crate::source::docker::nano;
use crate::source::engine_event::{EngineActor, EngineEvent, LineError};
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct PodmanEvent {
    #[serde(rename = "Type")]
    kind: String,
    status: String,
    #[serde(rename = "ID", default)]
    id: String,
    name: Option<String>,
    image: Option<String>,
    /// RFC 3339, up to Podman 4.
    time: Option<String>,
    /// Nanoseconds since the Unix epoch, in Podman 5 and later.
    #[serde(rename = "timeNano")]
    time_nano: Option<i64>,
    /// Podman 4 omits the exit code if it is 0.
    container_exit_code: Option<i64>,
    #[serde(rename = "health_status", alias = "HealthStatus", default)]
    health_status: String,
    attributes: Option<Labels>,
}

/// Parses an event printed by `podman events`, and returns it in the form that Podman's API uses.
///
/// # Errors
/// The event lacks `Type` or `Status`, or a field has the wrong type.
pub fn parse(text: &str) -> Result<EngineEvent, LineError> {
    let event: PodmanEvent = serde_json::from_str(text)?;
    let mut attributes = event.attributes.unwrap_or_default();
    let exit_code = event.container_exit_code.unwrap_or(0).to_string();
    let exit_code = (event.status == "died").then_some(exit_code);
    let own = [
        ("name", event.name),
        ("image", event.image),
        ("exitCode", exit_code),
    ];
    attributes.extend(
        own.into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?))),
    );
    Ok(EngineEvent {
        kind: event.kind,
        action: event.status,
        left_out: bound(&mut attributes),
        actor: EngineActor {
            id: event.id,
            attributes: Some(attributes),
        },
        scope: "local".to_owned(),
        time_nano: event
            .time_nano
            .or_else(|| nano(event.time.as_deref()))
            .unwrap_or(0),
        health_status: event.health_status,
        ..EngineEvent::default()
    })
}
