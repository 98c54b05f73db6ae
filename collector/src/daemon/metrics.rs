//! Exposes the collector's statistics as Prometheus metrics, and its alarms as the health check.

use crate::base::clock::now_nano;
use crate::base::stats::{SharedStats, Stats};
use e2l_daemon::{Metrics, Monitored, Series};
use std::collections::BTreeMap;

/// The source of a collector's metrics and health.
pub struct Monitor(pub SharedStats);

impl Monitored for Monitor {
    fn metrics(&self) -> Result<String, String> {
        text(&self.0.get())
    }

    fn health(&self) -> Result<(), String> {
        let alarms = self.0.get().alarm_messages();
        if alarms.is_empty() {
            return Ok(());
        }
        Err(alarms.join("; "))
    }
}

fn labelled(counts: &BTreeMap<String, u64>) -> impl Iterator<Item = Series<1>> {
    counts.iter().map(|(name, count)| ([name.clone()], *count as f64))
}

fn text(stats: &Stats) -> Result<String, String> {
    let mut metrics = Metrics::new("e2l_collector");
    #[rustfmt::skip]
    let counters = [
        ("taken_events_total", "Events written to the spool", stats.taken),
        ("final_events_total", "Events that became final", stats.events),
        ("final_batches_total", "Batches that became final", stats.batches),
        ("repeated_events_total", "Duplicates that were dropped", stats.repeats),
        ("inferred_events_total", "Events inferred from the container engine's state", stats.inferred),
        ("witnessed_events_total", "Events of services that another manager reported first", stats.witnessed),
        ("skipped_events_total", "Events of throttled containers that were only counted", stats.skipped),
        ("health_probes_total", "Health probes that were only counted", stats.probes),
        ("left_out_events_total", "Events that the collector contract does not record", stats.left_out),
        ("component_failures_total", "Events on which the collector contract failed", stats.component_failures),
        ("recorded_anew_events_total", "Events resent because peers refused their batch", stats.recorded_anew),
        ("brought_again_events_total", "Events resent, or named in a gap, because peers did not execute them", stats.brought_again),
        ("gaps_total", "Gaps recorded", stats.gaps),
        ("reconnects_total", "Reconnections to peers", stats.reconnects),
    ];
    for (name, help, value) in counters {
        metrics.counter(name, help, value);
    }
    #[rustfmt::skip]
    let gauges = [
        ("healthy", "1 if /healthz answers 200", f64::from(stats.alarms.is_empty())),
        ("spooled_events", "Events that are not final yet", stats.spooled as f64),
        ("lag_seconds", "Age of the oldest event that is not final", stats.lag_nano(now_nano()) as f64 / 1e9),
        ("latency_p50_seconds", "Median time from reading an event until it is final", stats.latency_us.p50 / 1e6),
        ("latency_p99_seconds", "99th percentile of that time", stats.latency_us.p99 / 1e6),
        ("engine_ahead_seconds", "How far the container engine's clock is ahead", stats.engine_ahead_ms as f64 / 1e3),
        ("peers_ahead_seconds", "How far the leader's clock is ahead", stats.peers_ahead_ms as f64 / 1e3),
        ("last_final_timestamp_seconds", "When a batch last became final; 0 for never", stats.last_final_nano as f64 / 1e9),
        ("certificate_expiry_timestamp_seconds", "End of this collector's certificate", stats.certificate_expires as f64),
        ("quota_used_ratio", "Use of the actor's quota; throttling begins above 0.5", stats.quota_used_percent as f64 / 100.0),
    ];
    for (name, help, value) in gauges {
        metrics.gauge(name, help, value);
    }
    let code = [([stats.component.clone(), stats.executable.clone()], 1.0)];
    metrics.gauges(
        "code_info",
        "The recording rules, and this program's digest",
        ["component", "executable"],
        code,
    );
    let (events, batches) = (labelled(&stats.refused_codes), labelled(&stats.refusals));
    metrics.counters(
        "refused_events_total",
        "Final events that were not executed",
        ["code"],
        events,
    );
    metrics.counters(
        "refused_batches_total",
        "Batches that a peer refused; most are sent again",
        ["reason"],
        batches,
    );
    metrics.text()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stats_are_metrics_and_an_alarm_is_bad_health() {
        let stats = SharedStats::default();
        let watched = Monitor(stats.clone());
        assert_eq!(watched.health(), Ok(()));
        stats.change(|stats| {
            stats.taken = 7;
            stats.engine_ahead_ms = -3;
            stats.refusals.insert("BUSY".to_owned(), 2);
        });
        stats.set_alarm("the spool is full", true);
        let text = watched.metrics().unwrap();
        for line in [
            "e2l_collector_taken_events_total 7",
            "e2l_collector_engine_ahead_seconds -0.003",
            "e2l_collector_refused_batches_total{reason=\"BUSY\"} 2",
            "e2l_collector_healthy 0",
        ] {
            assert!(text.lines().any(|found| found == line), "no `{line}` in {text}");
        }
        stats.set_alarm("the disk is full", true);
        let alarms = "the disk is full; the spool is full".to_owned();
        assert_eq!(watched.health(), Err(alarms));
        stats.set_alarm_because("the disk is full", Some("no inodes".to_owned()));
        let alarms = "the disk is full: no inodes; the spool is full".to_owned();
        assert_eq!(watched.health(), Err(alarms));
        stats.set_alarm("the disk is full", false);
        assert_eq!(watched.health(), Err("the spool is full".to_owned()));
    }
}
