//! Samples all processes and ledgers while a load runs.

use crate::probe::collector_stats::CollectorStats;
use crate::probe::histogram::Histogram;
use crate::probe::process::ProcSample;
use crate::probe::threads::Threads;
use crate::probe::timeline::Timeline;
use crate::stage::network::{Stage, stats_file};
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::unix_now_nano;
use e2l_devnet::Daemon;
use e2l_devnet::{NetworkStatus, poll_status};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Longest wait after the collectors ended until every peer has everything.
const SETTLE: Duration = Duration::from_secs(60);
/// A load fails if nothing becomes final for this long.
const STALL: Duration = Duration::from_secs(60);
/// The sampling interval.
const EVERY: Duration = Duration::from_millis(100);
/// Every so many samples also read the peers' status, the collectors' measurements and the threads' CPU
/// times. At low rates, more requests would be a large part of the peers' work.
const FULL: u32 = 10;

/// The samples taken during a load.
#[derive(Default)]
pub struct Sampler {
    samples: BTreeMap<u32, ProcSample>,
    threads: BTreeMap<u32, Threads>,
    collectors: BTreeMap<String, CollectorStats>,
    /// The samples over time.
    pub timeline: Timeline,
    looks: u32,
}

impl Sampler {
    /// Samples until every collector has exited.
    ///
    /// # Errors
    /// A peer ends, or nothing becomes final any more.
    pub async fn load(&mut self, stage: &Stage) -> CliResult<()> {
        let mut last_progress = (Instant::now(), 0);
        loop {
            let everywhere = self.look(stage).await;
            if everywhere > last_progress.1 {
                last_progress = (Instant::now(), everywhere);
            }
            self.check_peers(stage)?;
            if stage
                .network
                .collectors
                .iter()
                .all(|collector| self.sample(collector).ended)
            {
                return Ok(());
            }
            if last_progress.0.elapsed() > STALL {
                return Err(CliError::usage(
                    format!("nothing became final for {} s", STALL.as_secs()),
                    "run it again with --dir DIR, and see DIR/logs",
                ));
            }
            sleep(EVERY).await;
        }
    }

    /// Takes one sample. Returns how many transactions are final on all peers, or 0 if they were not asked.
    async fn look(&mut self, stage: &Stage) -> u64 {
        self.processes(stage);
        let is_full = self.looks.is_multiple_of(FULL);
        self.looks = self.looks.wrapping_add(1);
        if !is_full {
            return 0;
        }
        self.measurements(stage);
        let cluster = poll_status(stage.session.client()).await;
        self.note(&cluster, stage)
    }

    /// Reads CPU, memory and disk of every process, and of the peers' threads.
    pub fn processes(&mut self, stage: &Stage) {
        for process in stage.network.peers.iter().chain(&stage.network.collectors) {
            let pid = process.pid();
            let Some(sample) = ProcSample::read(pid) else {
                continue;
            };
            let known = self.samples.entry(pid).or_default();
            *known = ProcSample {
                peak_rss: known.peak_rss.max(sample.peak_rss),
                written: known.written.max(sample.written),
                ..sample
            };
        }
        if self.looks.is_multiple_of(FULL) {
            for peer in &stage.network.peers {
                self.threads.entry(peer.pid()).or_default().look(peer.pid());
            }
        }
        let memory = self.samples.values().map(|sample| sample.rss).sum();
        self.timeline.memory(unix_now_nano(), memory);
    }

    /// Reads what the collectors have measured in the last second.
    fn measurements(&mut self, stage: &Stage) {
        for collector in &stage.network.collectors {
            // The file is not there yet, or is being replaced. The next sample reads it.
            let Ok(stats) = CollectorStats::read(&stats_file(collector)) else {
                continue;
            };
            let known = self.collectors.entry(collector.name().to_owned()).or_default();
            if stats.written_nano <= known.written_nano {
                continue;
            }
            let between: Histogram = stats.histogram.since(&known.histogram);
            self.timeline.latencies(stats.written_nano, between);
            *known = stats;
        }
    }

    /// Remembers how many transactions are final on all peers.
    fn note(&mut self, cluster: &NetworkStatus, stage: &Stage) -> u64 {
        let least = cluster.peers.values().map(|status| status.transactions).min();
        // Skip the sample if a peer did not answer, because its count is unknown.
        let all = cluster.peers.len() == stage.network.peers.len();
        let Some(everywhere) = least.filter(|_| all) else {
            return 0;
        };
        self.timeline.finals(unix_now_nano(), everywhere);
        everywhere
    }

    /// Waits up to a minute until all peers have `events` final events and the same height. Returns their
    /// statuses, and the time at which the last peer had all events.
    pub async fn settle(&mut self, stage: &Stage, events: u64) -> (NetworkStatus, i64) {
        self.measurements(stage);
        let deadline = Instant::now() + SETTLE;
        loop {
            let cluster = poll_status(stage.session.client()).await;
            let everywhere = self.note(&cluster, stage);
            if (everywhere >= events && is_level(&cluster)) || Instant::now() > deadline {
                self.looks = 0;
                self.processes(stage);
                let reached = self.timeline.reached(events);
                return (cluster, reached.unwrap_or_else(unix_now_nano));
            }
            sleep(EVERY / 5).await;
        }
    }

    fn check_peers(&self, stage: &Stage) -> CliResult<()> {
        match stage.network.peers.iter().find(|peer| self.sample(peer).ended) {
            None => Ok(()),
            Some(peer) => Err(CliError::refused(
                format!("{} ended during the measurement", peer.name()),
                "run it again with --dir DIR, and see DIR/logs",
            )),
        }
    }

    /// Returns the latest sample of a process. One that was never sampled counts as ended.
    pub fn sample(&self, process: &Daemon) -> ProcSample {
        let gone = ProcSample {
            ended: true,
            ..ProcSample::default()
        };
        self.samples.get(&process.pid()).copied().unwrap_or(gone)
    }

    /// Returns a process's CPU time by thread name.
    pub fn stages(&self, process: &Daemon) -> BTreeMap<String, Duration> {
        let threads = self.threads.get(&process.pid());
        threads.map_or_else(BTreeMap::new, |threads| {
            threads.by_stage(self.sample(process).cpu)
        })
    }
}

/// Whether all peers that answer have the same blocks, executed and final.
pub fn is_level(cluster: &NetworkStatus) -> bool {
    let mut heights = cluster.peers.values().map(|status| status.final_height);
    let first = heights.next();
    heights.all(|height| Some(height) == first)
        && cluster
            .peers
            .values()
            .all(|status| status.applied_height == status.final_height)
}
