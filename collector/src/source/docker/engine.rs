//! What an engine says of itself.

use super::super::identity::{EngineHost, EngineIdentity};
use super::dialect::Dialect;
use super::endpoint::Endpoint;
use super::fault::{EngineError, Fault};
use super::raw;
use crate::clock::{Ahead, now_nano};
use bollard::models::{SystemInfo, SystemVersion};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// What the engine says of itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Engine {
    /// What it is.
    pub identity: EngineIdentity,
    /// What it means by Docker's interface.
    pub dialect: Dialect,
    /// How far its clock is ahead of the collector's.
    pub ahead: Ahead,
    /// Whether it manages a Swarm.
    pub manages: bool,
}

/// Whether the engine manages a Swarm now.
///
/// # Errors
/// It does not answer, or refuses.
pub async fn manages(endpoint: &Endpoint) -> Result<bool, EngineError> {
    Ok(is_manager(&info(endpoint).await?))
}

async fn info(endpoint: &Endpoint) -> Result<SystemInfo, EngineError> {
    let answer = async { endpoint.client()?.info().await };
    answer.await.map_err(|error| Fault::from(error).of("/info"))
}

fn host(info: &SystemInfo, dialect: Dialect) -> EngineHost {
    // Engines write an empty text or 0 where there is nothing to tell.
    let text = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
    let number = |number: Option<i64>| number.filter(|number| *number > 0);
    EngineHost {
        // Podman makes up another one for each answer.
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
    /// Asks it.
    ///
    /// # Errors
    /// It does not answer, or refuses.
    pub async fn ask(endpoint: &Endpoint) -> Result<Self, EngineError> {
        let version = async { endpoint.client()?.version().await };
        let version = version.await.map_err(|error| Fault::from(error).of("/version"))?;
        let before = now_nano();
        let info = info(endpoint).await?;
        Ok(Self::from_answers(version, &info, before, now_nano()))
    }

    /// Returns `answer`, unless that is a timeout of a Podman on this host. Then it returns a Podman of unknown version and size.
    ///
    /// Podman locks every container to describe itself, and a workload can make it hold such a lock for ever. Its events can still be read.
    ///
    /// # Errors
    /// That of `answer`.
    pub async fn or_local_podman(
        answer: Result<Self, EngineError>,
        endpoint: &Endpoint,
    ) -> Result<Self, EngineError> {
        // The clock of another host is not known.
        if answer.as_ref().is_err_and(EngineError::is_timeout)
            && endpoint.is_local()
            && let Ok(ping) = raw::within(raw::get(endpoint, "/_ping")).await
            && ping.headers().contains_key("Libpod-API-Version")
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
        // One that does not say is taken to agree.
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

    /// A moment of the collector's clock by the engine's, which looks at its own before it gathers the rest of its answer.
    pub fn nano(&self, collectors_nano: i64) -> i64 {
        collectors_nano.saturating_add(self.ahead.most_nano)
    }
}

/// Nanoseconds since the Unix epoch. The engine writes year 1 for "never".
pub fn nano(text: Option<&str>) -> Option<i64> {
    let moment = OffsetDateTime::parse(text?, &Rfc3339).ok()?;
    i64::try_from(moment.unix_timestamp_nanos())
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
