//! The product, version and host that a container engine reports about itself.

use crate::events::own_event;
use e2l_ledger::event::Event;
use e2l_ledger::event::report::EngineReport;

/// A container engine's description of itself, which the collector cannot verify.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EngineIdentity {
    /// The product name. See [`EngineReport::name`].
    pub name: &'static str,
    /// The product version.
    pub version: String,
    /// The version of the API that the collector uses.
    pub api: String,
    /// The host that the container engine runs on.
    pub host: EngineHost,
}

/// A container engine's host. Values that are not reported are `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EngineHost {
    /// The engine's own id.
    pub engine: Option<String>,
    /// The host name.
    pub name: Option<String>,
    /// The host's Swarm node id.
    pub swarm_node: Option<String>,
    /// Number of CPUs.
    pub cpus: Option<i64>,
    /// Total memory, in bytes.
    pub memory: Option<i64>,
}

impl EngineIdentity {
    /// Builds the event that records this identity. `collector` is `actor/collector/name`, `address` is the
    /// container engine's address, and `now_nano` is in nanoseconds since the Unix epoch.
    pub fn statement(&self, collector: &str, address: &str, now_nano: i64) -> Event {
        let host = self.host.clone();
        let report = EngineReport {
            name: Some(self.name.to_owned()),
            version: Some(self.version.clone()),
            api: Some(self.api.clone()),
            address: Some(address.to_owned()),
            engine_id: host.engine,
            host: host.name,
            swarm_node: host.swarm_node,
            cpus: host.cpus.and_then(|cpus| cpus.try_into().ok()),
            memory: host.memory.and_then(|memory| memory.try_into().ok()),
            selector: None,
        };
        own_event(collector, EngineReport::ACTION, report.attributes(), now_nano)
    }
}
