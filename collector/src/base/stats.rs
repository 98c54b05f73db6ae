//! The collector's statistics and alarms, which feed metrics, heartbeats and the stats file.

use super::clock::now_nano;
use super::histogram::{Histogram, Latency};

use e2l_identity::Expiry;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::Notify;

/// Least time between two final batches that counts as a pause, in nanoseconds.
const PAUSE_NANO: i64 = 50_000_000;
/// Most pauses that are kept.
const PAUSES: usize = 256;

/// The collector's statistics, in the JSON form of the stats file. Counters start at 0 with each process.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Stats {
    /// Events that were written to the spool.
    pub taken: u64,
    /// Events that became final.
    pub events: u64,
    /// Batches that became final.
    pub batches: u64,
    /// Duplicate events that were dropped.
    pub repeats: u64,
    /// Events that were inferred from the container engine's state.
    pub inferred: u64,
    /// Gaps that were recorded.
    pub gaps: u64,
    /// How far the container engine's clock was ahead at the last comparison, in milliseconds.
    pub engine_ahead_ms: i64,
    /// How far the leader's clock was ahead at the last final batch, in milliseconds. The error is up to half
    /// that batch's latency.
    pub peers_ahead_ms: i64,
    /// Events of Swarm services that the collector of another Swarm manager had reported first (validation
    /// code `WITNESS`).
    pub witnessed: u64,
    /// Events whose validation code is neither `VALID` nor `WITNESS`, by code.
    pub refused_codes: BTreeMap<String, u64>,
    /// Batches that a peer refused, by reason. Most are sent again.
    pub refusals: BTreeMap<String, u64>,
    /// Submit streams that were opened after the first.
    pub reconnects: u64,
    /// Events that are not final yet.
    pub spooled: u64,
    /// When the oldest unfinal event began to wait, in nanoseconds since the Unix epoch; 0 for none.
    pub oldest_unfinal_nano: i64,
    /// When the first batch was sent, nanoseconds since the Unix epoch; 0 before.
    pub first_sent_nano: i64,
    /// Percentiles of the latency: the time from reading an event until it is known to be final. For an event
    /// that a source has scheduled, the latency begins at the scheduled time.
    pub latency_us: Latency,
    /// The same latencies in buckets, which can be merged with those of other collectors.
    pub histogram: Histogram,
    /// When a batch last became final, nanoseconds since the Unix epoch; 0 before.
    pub last_final_nano: i64,
    /// The newest pauses of 50 ms or more between two batches that became final: beginning and end.
    pub pauses: VecDeque<(i64, i64)>,
    /// CPU that a `synthetic` source has used to invent events, microseconds.
    pub generator_cpu_us: u64,
    /// Digest of the collector component in use, or `built in`.
    pub component: String,
    /// BLAKE3 of the collector's executable.
    pub executable: String,
    /// Events that the collector component did not record.
    pub left_out: u64,
    /// Events of throttled containers that were only counted.
    pub skipped: u64,
    /// Health probes that were only counted.
    pub probes: u64,
    /// The percentage of the actor's quota that its collectors have used, counting the events that wait in
    /// this spool.
    pub quota_used_percent: u64,
    /// Events on which the collector component failed.
    pub component_failures: u64,
    /// Events that were copied into a new incarnation.
    pub recorded_anew: u64,
    /// Events that the ledger did not execute, and that were sent again or named in a gap.
    pub brought_again: u64,
    /// When the collector's certificate expires, in seconds since the Unix epoch.
    pub certificate_expires: i64,
    /// When the certificate is due for renewal, in seconds since the Unix epoch.
    pub certificate_due: i64,
    /// The active alarms, each with its details, which may be empty.
    pub alarms: BTreeMap<String, String>,
    /// When this was written, nanoseconds since the Unix epoch.
    pub written_nano: i64,
    /// Whether the source has ended and everything is final.
    pub done: bool,
}

impl Stats {
    /// Counts a final batch. `since_nano` has the time at which each event's latency began.
    pub fn batch_is_final(&mut self, since_nano: &[i64], now_nano: i64) {
        self.events += since_nano.len() as u64;
        self.batches += 1;
        for since in since_nano {
            let micros = u64::try_from((now_nano - since) / 1000).unwrap_or_default();
            self.histogram.add(micros);
        }
        let last = std::mem::replace(&mut self.last_final_nano, now_nano);
        if last > 0 && now_nano - last >= PAUSE_NANO {
            if self.pauses.len() == PAUSES {
                self.pauses.pop_front();
            }
            self.pauses.push_back((last, now_nano));
        }
    }

    /// Formats each active alarm with its details.
    pub fn alarm_messages(&self) -> Vec<String> {
        let alarms = self.alarms.iter();
        let messages = alarms.map(|(what, why)| match why.as_str() {
            "" => what.clone(),
            why => format!("{what}: {why}"),
        });
        messages.collect()
    }

    /// How long the oldest event that is not final has waited, nanoseconds; 0 if none waits.
    pub fn lag_nano(&self, now_nano: i64) -> i64 {
        match self.oldest_unfinal_nano {
            0 => 0,
            oldest => now_nano.saturating_sub(oldest).max(0),
        }
    }
}

/// Stats that several tasks write.
#[derive(Debug, Clone, Default)]
pub struct SharedStats {
    stats: Arc<Mutex<Stats>>,
    alarms_changed: Arc<Notify>,
    /// The pings of the container engine.
    pub pings: Arc<super::pings::Pings>,
}

impl SharedStats {
    /// Updates the statistics under their lock.
    pub fn change(&self, change: impl FnOnce(&mut Stats)) {
        change(&mut self.stats.lock());
    }

    /// Stores the expiry of the collector's current certificate.
    pub fn certificate_ends(&self, expiry: Expiry) {
        self.change(|stats| (stats.certificate_expires, stats.certificate_due) = (expiry.ends, expiry.due));
    }

    /// Raises or clears the alarm `what`.
    pub fn set_alarm(&self, what: &str, there: bool) {
        self.set_alarm_because(what, there.then(String::new));
    }

    /// Raises the alarm `what` with details, or clears it for `None`.
    pub fn set_alarm_because(&self, what: &str, why: Option<String>) {
        let mut has_changed = false;
        self.change(|stats| {
            has_changed = stats.alarms.contains_key(what) != why.is_some();
            match why {
                Some(why) => stats.alarms.insert(what.to_owned(), why),
                None => stats.alarms.remove(what),
            };
        });
        if has_changed {
            self.alarms_changed.notify_one();
        }
    }

    /// Returns whether the alarm `what` is raised.
    pub fn has_alarm(&self, what: &str) -> bool {
        self.stats.lock().alarms.contains_key(what)
    }

    /// Waits until an alarm has been raised or cleared since the last call. Only one task may call this.
    pub async fn alarms_changed(&self) {
        self.alarms_changed.notified().await;
    }

    /// Returns a snapshot, with the latency percentiles filled in.
    pub fn get(&self) -> Stats {
        let mut stats = self.stats.lock().clone();
        stats.latency_us = stats.histogram.latency();
        stats.written_nano = now_nano();
        stats
    }

    /// Writes a snapshot as JSON, replacing the file atomically.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        let json = serde_json::to_vec(&self.get())?;
        let temporary = path.with_extension("new");
        std::fs::write(&temporary, json)?;
        std::fs::rename(&temporary, path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_are_kept_up_to_a_bound() {
        let mut stats = Stats::default();
        let second = 1_000_000_000;
        stats.batch_is_final(&[second - 5_000_000], second);
        stats.batch_is_final(&[second], second + 1_000_000);
        assert!(stats.pauses.is_empty(), "a millisecond is no pause");
        for n in 2..400 {
            stats.batch_is_final(&[], n * second);
        }
        assert_eq!((stats.events, stats.batches), (2, 400));
        assert_eq!(stats.pauses.len(), PAUSES);
        assert_eq!(stats.pauses.back(), Some(&(398 * second, 399 * second)));
        assert_eq!(stats.histogram.latency().max, 5000.0);
    }
}
