//! The measurements that collectors write to their `stats_file`.

use crate::probe::histogram::Histogram;
use e2l_cli::error::{CliError, CliResult};
use serde::Deserialize;
use std::path::{Path, PathBuf};

/// A collector's `stats_file`, or those of several added up.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct CollectorStats {
    /// The number of events written to the spool: the offered load.
    pub taken: u64,
    /// Events that became final.
    pub events: u64,
    /// When the first batch was sent, nanoseconds since the Unix epoch; 0 before.
    pub first_sent_nano: i64,
    /// Latencies from an event's scheduled time until its collector knew that it was final.
    pub histogram: Histogram,
    /// The start and end of each long pause between two final batches, in nanoseconds since the Unix epoch.
    pub pauses: Vec<(i64, i64)>,
    /// The CPU time for generating the events, in microseconds.
    pub generator_cpu_us: u64,
    /// The time at which the file was written, in nanoseconds since the Unix epoch.
    pub written_nano: i64,
}

impl CollectorStats {
    /// Reads a collector's `stats_file`.
    ///
    /// # Errors
    /// The file is missing or malformed.
    pub fn read(path: &Path) -> CliResult<Self> {
        let text = std::fs::read_to_string(path).map_err(|error| {
            CliError::usage(
                format!("no measurements in {}: {error}", path.display()),
                "run it again with --dir DIR, and see DIR/logs/collector-*.log",
            )
        })?;
        serde_json::from_str(&text).map_err(|error| {
            let what = format!("{} does not hold measurements: {error}", path.display());
            CliError::usage(what, "build e2l and e2l-collector from the same source")
        })
    }

    /// Adds up the measurements of all collectors.
    ///
    /// # Errors
    /// `all` is empty, or no event became final.
    pub fn merge(all: Vec<Self>) -> CliResult<Self> {
        let merged = all.into_iter().reduce(|mut a, b| {
            a.histogram.merge(&b.histogram);
            a.pauses.extend(b.pauses);
            // A collector that has sent nothing reports 0.
            let firsts = [a.first_sent_nano, b.first_sent_nano]
                .into_iter()
                .filter(|nano| *nano > 0);
            Self {
                taken: a.taken + b.taken,
                events: a.events + b.events,
                first_sent_nano: firsts.min().unwrap_or_default(),
                generator_cpu_us: a.generator_cpu_us + b.generator_cpu_us,
                written_nano: a.written_nano.max(b.written_nano),
                ..a
            }
        });
        merged.filter(|merged| merged.events > 0).ok_or_else(|| {
            CliError::refused(
                "no event became final: there is nothing to report",
                "run it again with --dir DIR, and see DIR/logs",
            )
        })
    }
}

/// Reads the collectors' measurements.
///
/// # Errors
/// A file is missing or malformed.
pub fn read_stats(files: &[PathBuf]) -> CliResult<Vec<CollectorStats>> {
    files.iter().map(|file| CollectorStats::read(file)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(events: u64, first_sent_nano: i64, micros: u64) -> CollectorStats {
        let mut histogram = Histogram::default();
        (0..events).for_each(|_| histogram.add(micros));
        CollectorStats {
            events,
            first_sent_nano,
            histogram,
            ..CollectorStats::default()
        }
    }

    #[test]
    fn several_collectors_are_added_up() {
        let merged = CollectorStats::merge(vec![stats(1, 20, 60), stats(3, 10, 50), stats(0, 0, 0)]).unwrap();
        assert_eq!(
            (merged.events, merged.first_sent_nano),
            (4, 10),
            "one without events has no first send"
        );
        assert!((merged.histogram.latency().p50 - 0.05).abs() < 1e-9);
        assert!(CollectorStats::merge(vec![stats(0, 0, 1)]).is_err());
    }

    #[test]
    fn what_a_collector_writes_is_read_or_refused_by_name() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("stats.json");
        let refused = |path: &Path| CollectorStats::read(path).unwrap_err().to_string();
        assert!(refused(&path).contains("stats.json"));
        std::fs::write(&path, r#"{"events":2}"#).unwrap();
        assert!(refused(&path).contains("missing field"));
    }
}
