//! Reads a collector's own counters from its metrics endpoint.

use crate::probe::metrics::scrape_all;
use e2l_cli::error::{CliError, CliResult};
use serde::Serialize;

/// The names of the metrics that are read.
const NAMES: [&str; 4] = [
    "e2l_collector_final_events_total",
    "e2l_collector_final_batches_total",
    "e2l_collector_latency_p50_seconds",
    "e2l_collector_latency_p99_seconds",
];

/// A collector's counters since its start.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counted {
    /// Events that became final.
    pub events: u64,
    /// Batches that became final.
    pub batches: u64,
    /// The latency of the final events.
    pub latency_ms: Latency,
}

/// The time from reading an event until it was known to be final, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct Latency {
    /// The median.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
}

impl Counted {
    /// Reads the metrics at an address.
    ///
    /// # Errors
    /// The collector does not answer there.
    pub async fn read(address: &str) -> CliResult<Self> {
        let [events, batches, p50, p99] = scrape_all(address, NAMES).await.ok_or_else(|| {
            CliError::refused(
                format!("the collector does not tell its measurements at http://{address}/metrics"),
                "run it again with --dir DIR, and see DIR/logs/collector-1.log",
            )
        })?;
        Ok(Self {
            events: events as u64,
            batches: batches as u64,
            latency_ms: Latency {
                p50: p50 * 1e3,
                p99: p99 * 1e3,
            },
        })
    }
}
