//! Queries a container engine's version, host and clock.

use super::dialect::Dialect;
use super::endpoint::Endpoint;
use super::error::{EngineError, Fault};
use super::http;
use crate::base::clock::{Ahead, now_nano};
use crate::source::common::clock_watch::EngineClock;
use crate::source::common::identity::{EngineHost, EngineIdentity};
use bollard::models::{SystemInfo, SystemVersion};
use jiff::Timestamp;

/// A container engine's description, from `/version` and `/info`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Engine {
    /// The product, version and host.
    pub identity: EngineIdentity,
    /// Docker or Podman.
    pub dialect: Dialect,
    /// How far the container engine's clock is ahead of the collector's.
    pub ahead: Ahead,
    /// Whether this node is a Swarm manager.
    pub manages: bool,
}

/// Returns whether the container engine is currently a Swarm manager.
///
/// # Errors
/// The request fails or is refused.
pub async fn manages(endpoint: &Endpoint) -> Result<bool, EngineError> {
    Ok(is_manager(&info(endpoint).await?))
}

async fn info(endpoint: &Endpoint) -> Result<SystemInfo, EngineError> {
    let answer = async { endpoint.client()?.info().await };
    answer.await.map_err(|error| Fault::from(error).of("/info"))
}

impl EngineClock for Endpoint {
    async fn ahead(&self) -> Option<Ahead> {
        let before = now_nano();
        let shown = nano(info(self).await.ok()?.system_time.as_deref())?;
        Some(Ahead::shown_between(shown, before, now_nano()))
    }

    fn is_remote(&self) -> bool {
        !self.is_local()
    }
}

fn host(info: &SystemInfo, dialect: Dialect) -> EngineHost {
    // Container engines write an empty string or 0 for an unknown value.
    let text = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
    let number = |number: Option<i64>| number.filter(|number| *number > 0);
    EngineHost {
        // Podman returns a different id in each response.
        engine: text(&info.id).filter(|_| dialect == Dialect::Docker),
        name: text(&info.name),
        swarm_node: info.swarm.as_ref().and_then(|swarm| text(&swarm.node_id)),
        cpus: number(info.ncpu),
        memory: number(info.mem_total),
    }
}

fn is_manager(info: &SystemInfo) -> bool {
    let swarm = info.swarm.as_ref();
    swarm.is_some_and(|swarm| swarm.control_available == Some(true))
}

impl Engine {
    /// Queries `/version` and `/info`.
    ///
    /// # Errors
    /// A request fails or is refused.
    pub async fn ask(endpoint: &Endpoint) -> Result<Self, EngineError> {
        let version = async { endpoint.client()?.version().await };
        let version = version.await.map_err(|error| Fault::from(error).of("/version"))?;
        let before = now_nano();
        let info = info(endpoint).await?;
        Ok(Self::from_answers(version, &info, before, now_nano()))
    }

    /// Returns `answer`, with one exception: if the request to a local Podman has timed out, returns a
    /// placeholder that describes a Podman of unknown version and host.
    ///
    /// To answer the request, Podman locks every container, and a container can make Podman hold such a lock
    /// for ever. Podman's events can still be read then.
    ///
    /// # Errors
    /// Any other error in `answer`.
    pub async fn or_local_podman(
        answer: Result<Self, EngineError>,
        endpoint: &Endpoint,
    ) -> Result<Self, EngineError> {
        // The placeholder assumes that Podman has the collector's clock, so Podman must run on this host.
        if answer.as_ref().is_err_and(EngineError::is_timeout)
            && endpoint.is_local()
            && let Ok(ping) = http::within(http::get(endpoint, "/_ping")).await
            && http::is_from_podman(&ping)
        {
            let unknown = Self::from_answers(SystemVersion::default(), &SystemInfo::default(), 0, 0);
            return Ok(Self {
                dialect: Dialect::Podman,
                ..unknown
            });
        }
        answer
    }

    fn from_answers(version: SystemVersion, info: &SystemInfo, before_nano: i64, after_nano: i64) -> Self {
        // If the container engine reports no time, assume that the clocks agree.
        let shown_nano = nano(info.system_time.as_deref()).unwrap_or(after_nano);
        let dialect = Dialect::of(&version);
        let known = |text: Option<String>| text.unwrap_or_else(|| "unknown".to_owned());
        Self {
            identity: EngineIdentity {
                name: dialect.name(),
                version: known(version.version),
                api: known(version.api_version),
                host: host(info, dialect),
            },
            dialect,
            ahead: Ahead::shown_between(shown_nano, before_nano, after_nano),
            manages: is_manager(info),
        }
    }

    /// Converts a time from the collector's clock to the container engine's. Uses the upper bound of the
    /// measured offset, which is the closest: the container engine reads its clock at the start of a request.
    pub fn nano(&self, collectors_nano: i64) -> i64 {
        collectors_nano.saturating_add(self.ahead.most_nano)
    }
}

/// Parses an RFC 3339 time into nanoseconds since the Unix epoch. Returns `None` for an invalid time, and for
/// the year 1 that Docker writes for "never".
pub fn nano(text: Option<&str>) -> Option<i64> {
    let moment = text?.parse::<Timestamp>().ok()?;
    i64::try_from(moment.as_nanosecond())
        .ok()
        .filter(|nano| *nano > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_engine_tells_what_it_runs_on() {
        let info = r#"{"ID":"e1","Name":"host-1","NCPU":8,"MemTotal":1024,"Swarm":{"NodeID":"","ControlAvailable":false}}"#;
        let info: SystemInfo = serde_json::from_str(info).unwrap();
        let engine = Engine::from_answers(SystemVersion::default(), &info, 1, 1);
        let said = engine.identity.statement("a/collector/c", "unix:///x", 5);
        let found = ["engine_id", "host", "cpus", "memory"].map(|name| said.attributes[name].as_str());
        assert_eq!(found, ["e1", "host-1", "8", "1024"]);
        assert!(!said.attributes.contains_key("swarm_node"), "it is no node");
    }

    #[test]
    fn never_is_no_moment() {
        assert_eq!(nano(Some("0001-01-01T00:00:00Z")), None);
        assert_eq!(nano(Some("1970-01-01T00:00:01.000000005Z")), Some(1_000_000_005));
    }

    #[test]
    fn the_offset_of_a_clock_an_hour_ahead_is_an_hour() {
        let info = SystemInfo {
            system_time: Some("1970-01-01T01:00:10Z".to_owned()),
            ..SystemInfo::default()
        };
        let engine = Engine::from_answers(SystemVersion::default(), &info, 9_000_000_000, 11_000_000_000);
        assert_eq!(engine.ahead.middle_nano(), 3_600_000_000_000);
        assert_eq!(engine.nano(10_000_000_000), 3_611_000_000_000);
    }
}
