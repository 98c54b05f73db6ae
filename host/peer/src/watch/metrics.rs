//! The peer's Prometheus metrics and health check.

use super::Monitor;
use super::status::status;
use crate::base::{ConnectionOptions, Kind, PoolOptions};
use crate::integrity::readable_incidents;
use e2l_daemon::{Metrics, Monitored};
use e2l_transport::OpenConnections;
use e2l_transport::wire::{PeerStatus, Storage, StorageShare};
use std::sync::Arc;
use tokio::time::Instant;

/// The sources of the metrics and the health check.
pub struct MetricsSource {
    /// The peer's observed state.
    pub monitor: Arc<Monitor>,
    /// The count of open connections.
    pub connections: OpenConnections,
    /// The configured limits, which are exported beside the current values.
    pub limits: (ConnectionOptions, PoolOptions),
}

impl Monitored for MetricsSource {
    fn metrics(&self) -> Result<String, String> {
        gather(self)
    }

    /// Checks that this peer takes part in ordering and can get work onto the ledger. Other peers' claims are
    /// ignored, so that a liar cannot make a supervisor restart this peer.
    fn health(&self) -> Result<(), String> {
        let chain = &self.monitor.chain;
        let (config, me) = (chain.config(), chain.me.member());
        // An auditor's peer never takes part in ordering.
        let votes = config.is_voting_peer(me) || config.is_staging_peer(me);
        if chain.agreement.is_halted() {
            return Err("this peer finalizes nothing more: see its alarms with `e2l status peer`".to_owned());
        }
        if votes && self.monitor.ordering.running().is_none() {
            return Err("this peer does not take part in ordering yet".to_owned());
        }
        let alarm = self.monitor.network_health.lock().local_alarm(Instant::now());
        alarm.map_or(Ok(()), Err)
    }

    /// Returns lines on the ledger's progress, the leader and the unreachable peers.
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

fn gather(watched: &MetricsSource) -> Result<String, String> {
    let (monitor, (connections, pool)) = (&watched.monitor, &watched.limits);
    let (status, store) = (status(monitor), &monitor.chain.store);
    let kept = store.incidents_before(None, usize::MAX);
    let incidents = readable_incidents(&monitor.integrity, kept.map_err(|error| error.to_string())?);
    let open = incidents
        .iter()
        .filter(|incident| incident.repaired_nano.is_none());
    let evidence = store.evidence().map_err(|error| error.to_string())?;
    let memory = store.sizes().map_err(|error| error.to_string())?;
    let standstill = monitor.network_health.lock().waits(Instant::now());
    let unsigned = |seconds: i64| u64::try_from(seconds).unwrap_or(0);
    let mut metrics = Metrics::new("e2l_peer");
    #[rustfmt::skip]
    let gauges = [
        ("healthy", "1 if /healthz answers 200", u64::from(watched.health().is_ok())),
        ("applied_height", "Newest executed block", status.applied_height),
        ("final_height", "Newest final block", status.final_height),
        ("sealed_height", "Newest block that every voter has endorsed", status.sealed_height),
        ("standstill_seconds", "How long work has waited beyond block_timeout_ms without a final block", standstill.as_secs()),
        ("raft_term", "Raft term", status.raft_term),
        ("leads", "1 if this peer leads", u64::from(status.raft_role == "leader")),
        ("votes", "1 if this peer votes in elections", u64::from(monitor.ordering.running().is_some())),
        ("certificate_expiry_timestamp_seconds", "End of this peer's certificate", unsigned(status.certificate_expires)),
        ("pool_envelopes", "Envelopes that wait for a block", status.pool_envelopes),
        ("pool_bytes", "Size of those envelopes", status.pool_bytes),
        ("pool_max_bytes", "Size at which senders get BUSY", pool.max_bytes as u64),
        ("connections", "Established connections", watched.connections.count() as u64),
        ("connections_max", "Limit of connections", connections.total as u64),
        ("store_buffer_bytes", "The ledger's write buffers", memory.buffers),
        ("store_cache_bytes", "The ledger's block cache", memory.cache),
        ("scrub_height", "Block that the integrity check has reached", status.scrubbed_height),
        ("scrub_pass_timestamp_seconds", "End of the last full check; 0 for never", unsigned(status.scrub_pass_nano / 1_000_000_000)),
        ("incidents", "Damage found: see e2l status incidents", incidents.len() as u64),
        ("incidents_open", "Damage that is not repaired yet", open.count() as u64),
        ("evidence", "Proven contradictions: see e2l status evidence", evidence.len() as u64),
    ];
    for (name, help, value) in gauges {
        metrics.gauge(name, help, value as f64);
    }
    metrics.counter("transactions_total", "Final transactions", status.transactions);
    metrics.counter("syncs_total", "Syncs of write-ahead logs", e2l_store::syncs());
    let alarms = Kind::ALL.map(|kind| {
        let active = status.alarms.iter().filter(|alarm| alarm.code == kind.code());
        (
            [kind.code(), kind.severity()].map(str::to_owned),
            active.count() as f64,
        )
    });
    metrics.gauges(
        "alarms",
        "Active alarms: see e2l status peer",
        ["code", "severity"],
        alarms,
    );
    let leader = (!status.leader.is_empty()).then(|| ([status.leader.clone()], 1.0));
    metrics.gauges("leader", "1 for the actor whose peer leads", ["actor"], leader);
    let of_peers = |value: fn(&PeerStatus) -> f64| {
        status
            .peers
            .iter()
            .map(move |peer| ([peer.actor.clone()], value(peer)))
    };
    let linked = of_peers(|peer| peer.reachable.into());
    metrics.gauges("linked", "1 if the actor's peer answers", ["actor"], linked);
    let endorsed = of_peers(|peer| peer.endorsed_height as f64);
    metrics.gauges(
        "endorsed_height",
        "Block that the actor's peer has endorsed",
        ["actor"],
        endorsed,
    );
    if let Some(storage) = &status.storage {
        add_storage(&mut metrics, storage);
    }
    metrics.text()
}

fn add_storage(metrics: &mut Metrics, storage: &Storage) {
    let labelled = |share: &StorageShare| ([share.name.clone()], share.bytes as f64);
    let (kinds, actors) = (
        storage.kinds.iter().map(labelled),
        storage.actors.iter().map(labelled),
    );
    metrics.gauges("storage_bytes", "The data directory, by kind", ["kind"], kinds);
    metrics.gauges("storage_actor_bytes", "The ledger, by actor", ["actor"], actors);
    let full_in = storage
        .days_left
        .map_or(f64::INFINITY, |days| days as f64 * 86_400.0);
    #[rustfmt::skip]
    let gauges = [
        ("storage_daily_bytes", "The ledger's growth in a day", storage.bytes_per_day as f64),
        ("storage_free_bytes", "Free space of the disk", storage.free_bytes as f64),
        ("storage_full_in_seconds", "Time until the disk is full", full_in),
    ];
    for (name, help, value) in gauges {
        metrics.gauge(name, help, value);
    }
}
