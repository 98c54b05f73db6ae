//! What a peer tells those who monitor it.

use super::Monitor;
use super::status::status;
use crate::base::{ConnectionOptions, Kind, PoolOptions};
use crate::integrity::readable_incidents;
use e2l_client::{Monitored, OpenConnections};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use std::sync::Arc;
use tokio::time::Instant;

/// What metrics tell of.
pub struct Watched {
    /// Knows the state of the peer.
    pub monitor: Arc<Monitor>,
    /// Counts connections.
    pub connections: OpenConnections,
    /// Bounds, which are shown beside what they bound.
    pub limits: (ConnectionOptions, PoolOptions),
}

impl Monitored for Watched {
    fn metrics(&self) -> Result<String, String> {
        gather(self)
    }

    /// Whether it takes part, and can bring work to the ledger. What others say has no influence: whoever restarts what is
    /// not healthy must not do so because a liar wants it.
    fn health(&self) -> Result<(), String> {
        let chain = &self.monitor.chain;
        let (config, me) = (chain.config(), chain.me.member());
        // An auditor's peer never does.
        let votes = config.is_voting_peer(me) || config.is_staging_peer(me);
        if chain.agreement.is_halted() {
            return Err("this peer finalizes nothing more: see its alarms with `e2l peer status`".to_owned());
        }
        if votes && self.monitor.ordering.running().is_none() {
            return Err("this peer does not take part in ordering yet".to_owned());
        }
        let trouble = self.monitor.situation.lock().trouble(Instant::now());
        trouble.map_or(Ok(()), Err)
    }

    /// Whether the ledger moves, who leads, and who is away.
    fn notes(&self) -> Vec<String> {
        let status = status(&self.monitor);
        let away: Vec<&str> = status
            .peers
            .iter()
            .filter(|peer| !peer.reachable)
            .map(|peer| peer.actor.as_str())
            .collect();
        vec![
            format!("ledger: {}, final height {}", status.ledger, status.final_height),
            format!("leader: {}", or_none(&status.leader)),
            format!("away: {}", or_none(&away.join(", "))),
        ]
    }
}

fn or_none(text: &str) -> &str {
    if text.is_empty() { "none" } else { text }
}

type OfActor = Family<[(&'static str, String); 1], Gauge>;

fn gather(watched: &Watched) -> Result<String, String> {
    let status = status(&watched.monitor);
    let store = &watched.monitor.chain.store;
    let kept = store.incidents_before(None, usize::MAX);
    let incidents = readable_incidents(
        &watched.monitor.integrity,
        kept.map_err(|error| error.to_string())?,
    );
    let evidence = store.evidence().map_err(|error| error.to_string())?;
    let open = incidents
        .iter()
        .filter(|incident| incident.repaired_nano.is_none());
    let mut registry = Registry::with_prefix("e2l_peer");
    let mut gauge = |name: &str, help: &str, value: u64| {
        let gauge = Gauge::<i64>::default();
        gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
        registry.register(name, help, gauge);
    };
    gauge("applied_height", "Newest executed height", status.applied_height);
    gauge("final_height", "Newest final height", status.final_height);
    gauge(
        "sealed_height",
        "Height that every voting actor has endorsed",
        status.sealed_height,
    );
    gauge("transactions", "Final transactions", status.transactions);
    gauge(
        "syncs",
        "Times that a database's write-ahead log was made durable, since the start",
        e2l_store::syncs(),
    );
    gauge("raft_term", "Raft term", status.raft_term);
    gauge(
        "leads",
        "1 if this peer leads",
        u64::from(status.raft_role == "leader"),
    );
    gauge(
        "healthy",
        "1 if it takes part and can bring work to the ledger: what /healthz says",
        u64::from(watched.health().is_ok()),
    );
    gauge(
        "standstill_seconds",
        "How long work has waited beyond block_timeout_ms without a block becoming final; 0 while the ledger moves or has nothing to do",
        watched.monitor.situation.lock().waits(Instant::now()).as_secs(),
    );
    gauge(
        "certificate_expires_seconds",
        "When this peer's certificate ends, Unix time",
        u64::try_from(status.certificate_expires).unwrap_or(0),
    );
    let votes = watched.monitor.ordering.running().is_some();
    gauge("votes", "1 if this peer votes in elections", u64::from(votes));
    gauge(
        "pool_envelopes",
        "Envelopes that wait to be ordered",
        status.pool_envelopes,
    );
    gauge(
        "pool_bytes",
        "Bytes of envelopes that wait to be ordered",
        status.pool_bytes,
    );
    let (connections, pool) = &watched.limits;
    gauge(
        "pool_max_bytes",
        "Bytes of envelopes at which submissions are answered with BUSY",
        pool.max_bytes as u64,
    );
    gauge(
        "connections",
        "Established connections",
        watched.connections.count() as u64,
    );
    gauge(
        "connections_max",
        "Connections at which no more are taken",
        connections.total as u64,
    );
    let memory = store.memory().map_err(|error| error.to_string())?;
    gauge(
        "store_buffer_bytes",
        "Bytes of new records of the ledger in memory",
        memory.buffers,
    );
    gauge(
        "store_cache_bytes",
        "Bytes of the ledger kept in memory for reading",
        memory.cache,
    );
    gauge(
        "store_file_bytes",
        "Bytes of the ledger's table files",
        memory.files,
    );
    gauge(
        "scrub_height",
        "Height that the background check has reached",
        status.scrubbed_height,
    );
    let passed = u64::try_from(status.scrub_pass_nano / 1_000_000_000).unwrap_or(0);
    gauge(
        "scrub_pass_seconds",
        "When the last full check ended, Unix time; 0 for never",
        passed,
    );

    gauge(
        "incidents",
        "Damage found: see e2l incidents",
        incidents.len() as u64,
    );
    gauge(
        "incidents_open",
        "Damage found and not repaired yet",
        open.count() as u64,
    );
    gauge(
        "evidence",
        "Contradictions of others: see e2l evidence",
        evidence.len() as u64,
    );
    let alarms = Family::<[(&str, &str); 2], Gauge>::default();
    for kind in Kind::ALL {
        let active = status.alarms.iter().filter(|alarm| alarm.code == kind.code());
        let labels = [("code", kind.code()), ("severity", kind.severity())];
        alarms
            .get_or_create(&labels)
            .set(i64::try_from(active.count()).unwrap_or(i64::MAX));
    }
    registry.register("alarms", "Active alarms: see e2l peer status", alarms);
    let (reachable, endorsed, leader) = (OfActor::default(), OfActor::default(), OfActor::default());
    if !status.leader.is_empty() {
        leader.get_or_create(&[("actor", status.leader.clone())]).set(1);
    }
    for peer in &status.peers {
        let label = [("actor", peer.actor.clone())];
        reachable.get_or_create(&label).set(i64::from(peer.reachable));
        let height = i64::try_from(peer.endorsed_height).unwrap_or(i64::MAX);
        endorsed.get_or_create(&label).set(height);
    }
    registry.register(
        "leader",
        "1 for the actor whose peer leads, as this one knows",
        leader,
    );
    registry.register("linked", "1 if the actor's peer answers", reachable);
    registry.register(
        "endorsed_height",
        "Height that the actor's peer has endorsed",
        endorsed,
    );
    let mut text = String::new();
    encode(&mut text, &registry).map_err(|error| error.to_string())?;
    Ok(text)
}
