//! `collector.toml`, as this crate writes it. The collector's own crate reads it and refuses what it does not
//! know. Paths start at the directory of the file.

use e2l_client::PeerAddress;
use serde::Serialize;
use std::time::Duration;

/// Containers of the demo's synthetic source, and its events a second.
const CONTAINERS: u32 = 10;
const RATE: f64 = 2.0;
/// Seconds between two heartbeats in the demo: what runs counts up to the last one.
const HEARTBEAT: u64 = 10;

/// What a collector is told.
#[derive(Debug, Clone, Serialize)]
pub struct CollectorFile {
    genesis: &'static str,
    certificate: &'static str,
    key: &'static str,
    spool_dir: &'static str,
    /// Where events come from, unless `--source` says otherwise.
    source: &'static str,
    /// Actors whose peers are asked first.
    peers: Vec<String>,
    /// Addresses of peers that the genesis does not have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    contacts: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    heartbeat_every_s: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metrics: Option<MetricsFile>,
    #[serde(skip_serializing_if = "Option::is_none")]
    testing: Option<TestingFile>,
}

/// What only the demo and the benchmark set. TOML leaves out what is `None`.
#[derive(Debug, Clone, Default, Serialize)]
struct TestingFile {
    /// Where it writes its measurements when its source ends.
    stats_file: Option<String>,
    batch: Option<BatchFile>,
    synthetic: Option<SyntheticFile>,
}

/// Bounds of batches.
#[derive(Debug, Clone, Serialize)]
struct BatchFile {
    gather_ms: u64,
}

/// Where it tells how it is.
#[derive(Debug, Clone, Serialize)]
struct MetricsFile {
    listen: String,
}

/// Invented events.
#[derive(Debug, Clone, Serialize)]
pub struct SyntheticFile {
    /// Events a second; `None`: as fast as they become final.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
    /// Containers that they are about.
    pub containers: u32,
    /// How many, if that is the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<u64>,
    /// For how many seconds, if that is the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duration_s: Option<u64>,
}

impl SyntheticFile {
    /// Ends after `events` or after `time`; with neither, never.
    pub fn new(rate: Option<f64>, containers: u32, events: Option<u64>, time: Option<Duration>) -> Self {
        Self {
            rate,
            containers,
            events,
            duration_s: time.map(|time| time.as_secs()),
        }
    }
}

impl CollectorFile {
    /// For a collector of `actor` that reads its engine.
    pub fn new(actor: &str) -> Self {
        Self {
            genesis: "genesis.json",
            certificate: "collector.pem",
            key: "collector.key",
            spool_dir: "spool",
            source: "docker",
            peers: vec![actor.to_owned()],
            contacts: Vec::new(),
            heartbeat_every_s: None,
            metrics: None,
            testing: None,
        }
    }

    /// Adds the address of the actor's own peer, if that has joined or moved after the genesis.
    pub(crate) fn with_contact(mut self, peer: Option<&PeerAddress>) -> Self {
        self.contacts.extend(peer.map(|peer| peer.address.clone()));
        self
    }

    /// For one of the demo, which may be told to invent events.
    pub fn of_demo(actor: &str) -> Self {
        Self {
            heartbeat_every_s: Some(HEARTBEAT),
            testing: Some(TestingFile {
                synthetic: Some(SyntheticFile::new(Some(RATE), CONTAINERS, None, None)),
                ..TestingFile::default()
            }),
            ..Self::new(actor)
        }
    }

    /// For a collector of the benchmark that reads an engine.
    pub fn beside_engine(actor: &str, metrics: &str, gather_ms: Option<u64>) -> Self {
        Self {
            testing: gather_ms.map(|gather_ms| TestingFile {
                batch: Some(BatchFile { gather_ms }),
                ..TestingFile::default()
            }),
            metrics: Some(MetricsFile {
                listen: metrics.to_owned(),
            }),
            ..Self::new(actor)
        }
    }

    /// For a collector of the benchmark, which ends and then writes its measurements.
    pub fn measured(actor: &str, synthetic: SyntheticFile, stats_file: &str) -> Self {
        Self {
            source: "synthetic",
            testing: Some(TestingFile {
                stats_file: Some(stats_file.to_owned()),
                batch: None,
                synthetic: Some(synthetic),
            }),
            ..Self::new(actor)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_written_that_is_not_set() {
        let text = toml::to_string(&CollectorFile::new("provider")).unwrap();
        assert!(
            !text.contains("stats_file") && !text.contains("synthetic]"),
            "{text}"
        );
        let limited = SyntheticFile::new(None, 5, Some(7), None);
        let text = toml::to_string(&CollectorFile::measured("provider", limited, "s.json")).unwrap();
        let read: toml::Table = text.parse().unwrap();
        assert_eq!(read["source"].as_str(), Some("synthetic"));
        assert_eq!(read["testing"]["synthetic"]["events"].as_integer(), Some(7));
        assert!(
            read["testing"]["synthetic"].get("rate").is_none()
                && read["testing"]["synthetic"].get("duration_s").is_none()
        );
    }
}
