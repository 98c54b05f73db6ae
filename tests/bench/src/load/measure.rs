//! Runs one load, and assembles its report.

use crate::load::report::{Parts, PeerReport, ProcessReport, Report, StageReport, Used, micros_per};
use crate::probe::collector_stats::{CollectorStats, read_stats};
use crate::probe::disk::DiskUse;
use crate::probe::metrics::{SYNCS, scrape};
use crate::probe::process::ProcSample;
use crate::probe::process::load_average;
use crate::stage::load_args::LoadArgs;
use crate::stage::network::{Stage, on_stage, stats_file};
use crate::stage::sampler::Sampler;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::say;
use e2l_devnet::{NetworkStatus, StopSignal};
use e2l_store::{LedgerStore, StoreOptions};
use std::collections::BTreeMap;
use std::time::Duration;

/// Measures one load on a new network.
///
/// # Errors
/// The network cannot be created, or [`measure`] fails.
pub async fn run_load(args: &LoadArgs, stop: &StopSignal) -> CliResult<Report> {
    on_stage(Stage::build(args)?, stop, async |stage| {
        measure(stage, args).await
    })
    .await
}

/// Runs the load and measures it.
///
/// # Errors
/// Something does not start, or stops too early; nothing becomes final any more.
pub async fn measure(stage: &mut Stage, args: &LoadArgs) -> CliResult<Report> {
    let load_before = load_average();
    stage.start_peers().await?;
    let before = Baseline::take(stage).await;
    say!("Measuring: {}...", args.words());
    stage.start_collectors(args.collectors)?;
    let mut sampler = Sampler::default();
    sampler.load(stage).await?;
    let each = read_stats(
        &stage
            .network
            .collectors
            .iter()
            .map(stats_file)
            .collect::<Vec<_>>(),
    )?;
    let stats = CollectorStats::merge(each.clone())?;
    let (cluster, end) = sampler.settle(stage, stats.events).await;
    let syncs = before.syncs_since(stage).await;
    let (start, events) = (stats.first_sent_nano, stats.events);
    let tenth = ((end - start) / 10).max(1);
    let (first, last) = (
        sampler.timeline.rate(start, start + tenth),
        sampler.timeline.rate(end - tenth, end),
    );
    let mut parts = Parts {
        filesystem: stage.filesystem,
        load_before,
        seconds: (end - start).max(1) as f64 / 1e9,
        last_tenth_to_first: if first > 0.0 { last / first } else { 0.0 },
        peak_rss_at_once: sampler.timeline.peak_memory(),
        fsyncs_per_block: syncs.map(|syncs| syncs / cluster.final_height().max(1) as f64),
        processes: processes(stage, &before, &sampler, &each, events),
        stages: stages(stage, &before, &sampler, events),
        peers: peers(stage, &before, &cluster, events),
        timeline: sampler.timeline.seconds(start, end),
        compacted_bytes: 0,
    };
    parts.compacted_bytes = compacted_bytes(stage).await?;
    Ok(Report::new(args, &stats, parts))
}

/// Stops the first peer, compacts its ledger, and returns the size of that.
async fn compacted_bytes(stage: &mut Stage) -> CliResult<u64> {
    let peer = stage.network.peers.remove(0);
    let ledger = peer.spec().directory.join("data/ledger");
    peer.stop().await;
    let compacted = LedgerStore::open(&ledger, &StoreOptions::default())
        .and_then(|store| store.compact().and_then(|()| store.sizes()));
    let failed = |error| CliError::usage(format!("cannot compact a ledger: {error}"), "run it again");
    Ok(compacted.map_err(failed)?.files)
}

/// The peers' resource counters before the load.
struct Baseline {
    processes: Vec<ProcSample>,
    stages: Vec<BTreeMap<String, Duration>>,
    disk: Vec<DiskUse>,
    syncs: Vec<Option<u64>>,
}

impl Baseline {
    async fn take(stage: &Stage) -> Self {
        let mut sampler = Sampler::default();
        sampler.processes(stage);
        Self {
            processes: stage
                .network
                .peers
                .iter()
                .map(|peer| sampler.sample(peer))
                .collect(),
            stages: stage
                .network
                .peers
                .iter()
                .map(|peer| sampler.stages(peer))
                .collect(),
            disk: stage.network.peers.iter().map(DiskUse::of_peer).collect(),
            syncs: syncs(stage).await,
        }
    }

    /// Returns the mean number of fsyncs per peer since the baseline, or `None` if a peer does not report it.
    async fn syncs_since(&self, stage: &Stage) -> Option<f64> {
        let now = syncs(stage).await;
        let each = now.iter().zip(&self.syncs);
        let each: Option<Vec<u64>> = each
            .map(|(now, before)| Some((*now)?.saturating_sub((*before)?)))
            .collect();
        let each = each?;
        Some(each.iter().sum::<u64>() as f64 / each.len().max(1) as f64)
    }
}

async fn syncs(stage: &Stage) -> Vec<Option<u64>> {
    futures::future::join_all(stage.metrics.iter().map(|address| scrape(address, SYNCS))).await
}

fn processes(
    stage: &Stage,
    before: &Baseline,
    sampler: &Sampler,
    each: &[CollectorStats],
    events: u64,
) -> Vec<ProcessReport> {
    let peers = stage
        .network
        .peers
        .iter()
        .zip(&before.processes)
        .map(|(peer, before)| {
            let now = sampler.sample(peer);
            let used = Used {
                cpu: now.cpu.saturating_sub(before.cpu),
                generator: Duration::ZERO,
                peak_rss: now.peak_rss,
                written: now.written.saturating_sub(before.written),
            };
            ProcessReport::new(peer.name(), used, events)
        });
    let collectors = stage
        .network
        .collectors
        .iter()
        .zip(each)
        .map(|(collector, stats)| {
            let now = sampler.sample(collector);
            let used = Used {
                cpu: now.cpu,
                generator: Duration::from_micros(stats.generator_cpu_us),
                peak_rss: now.peak_rss,
                written: now.written,
            };
            ProcessReport::new(collector.name(), used, events)
        });
    peers.chain(collectors).collect()
}

/// Returns the peers' CPU time by thread name, highest first.
fn stages(stage: &Stage, before: &Baseline, sampler: &Sampler, events: u64) -> Vec<StageReport> {
    let each: Vec<_> = stage
        .network
        .peers
        .iter()
        .map(|peer| sampler.stages(peer))
        .collect();
    let mut names: Vec<&String> = each.iter().flat_map(BTreeMap::keys).collect();
    names.sort_unstable();
    names.dedup();
    let of = |name: &String| StageReport {
        stage: name.clone(),
        cpu_us_per_event: each
            .iter()
            .zip(&before.stages)
            .map(|(now, before)| {
                let used =
                    |stages: &BTreeMap<String, Duration>| stages.get(name).copied().unwrap_or_default();
                micros_per(used(now).saturating_sub(used(before)), events)
            })
            .collect(),
    };
    let mut stages: Vec<StageReport> = names.into_iter().map(of).collect();
    stages.sort_by(|a, b| b.total().total_cmp(&a.total()));
    stages
}

fn peers(stage: &Stage, before: &Baseline, cluster: &NetworkStatus, events: u64) -> Vec<PeerReport> {
    let peers = stage
        .network
        .peers
        .iter()
        .zip(stage.network.dir.actors())
        .zip(&before.disk);
    peers
        .map(|((process, actor), before)| {
            PeerReport::new(
                actor,
                cluster.peers.get(actor),
                DiskUse::of_peer(process).since(before),
                events,
            )
        })
        .collect()
}
