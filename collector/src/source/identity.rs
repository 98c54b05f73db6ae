//! Which engine a collector reads, as it says so itself.

use crate::statement::statement;
use e2l_ledger::event::Event;
use e2l_ledger::event::report::EngineReport;

/// What an engine says it is. That is its own word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EngineIdentity {
    /// See [`EngineReport::name`].
    pub name: &'static str,
    /// Its version.
    pub version: String,
    /// Version of the interface that is spoken with it.
    pub api: String,
    /// What it runs on.
    pub host: EngineHost,
}

/// The machine that an engine runs on, as far as it is told.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EngineHost {
    /// The engine's own id.
    pub engine: Option<String>,
    /// Its host name.
    pub name: Option<String>,
    /// Its id as a node of a Swarm.
    pub swarm_node: Option<String>,
    /// Its CPUs.
    pub cpus: Option<i64>,
    /// Its memory, bytes.
    pub memory: Option<i64>,
}

impl EngineIdentity {
    /// What is recorded of it: `collector` is `actor/collector/name`, `address` where the engine is, `now_nano` the collector's
    /// clock, nanoseconds since the Unix epoch.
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
        statement(collector, EngineReport::ACTION, report.attributes(), now_nano)
    }
}
