//! Measures verified reads of histories and ranges while events are written.

use crate::probe::histogram::{Histogram, Latency};
use crate::stage::load_args::LoadArgs;
use crate::stage::network::Stage;
use crate::stage::sampler::Sampler;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::say;
use e2l_devnet::poll_status;
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::Recording;
use e2l_reader::EventRecord;
use e2l_transport::wire;
use futures::StreamExt;
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde::Serialize;
use std::collections::BTreeSet;
use tokio::time::Instant;

/// Events of a range.
const RANGE: u64 = 100;
/// The histories are chosen from the containers of the first so many events.
const CHOICE: u64 = 5000;

/// The latencies of reads under a write load.
#[derive(Debug, Clone, Serialize)]
pub struct ReadsReport {
    /// Events on the ledger when reading began.
    pub events: u64,
    /// Events a second written meanwhile.
    pub written_events_per_second: f64,
    /// The history of one container, proven complete.
    pub history: ReadReport,
    /// Events in ledger order from some block on, each block proven.
    pub range: ReadReport,
}

/// The statistics of sequential reads of one kind.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct ReadReport {
    /// The number of reads.
    pub reads: u64,
    /// The mean number of events per read.
    pub events_per_read: f64,
    /// The time until a read's last event was verified.
    pub latency_ms: Latency,
}

#[derive(Default)]
struct Reads {
    latencies: Histogram,
    events: u64,
}

impl Reads {
    fn note(&mut self, began: Instant, events: usize) {
        self.latencies
            .add(u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX));
        self.events += events as u64;
    }

    fn report(&self) -> ReadReport {
        ReadReport {
            reads: self.latencies.count(),
            events_per_read: self.events as f64 / self.latencies.count().max(1) as f64,
            latency_ms: self.latencies.latency(),
        }
    }
}

/// Records the events of `before`, then reads `count` histories and as many ranges while `meanwhile` is offered.
///
/// # Errors
/// Something does not start, or an answer is not proven.
pub async fn reads(
    stage: &mut Stage,
    before: &LoadArgs,
    meanwhile: &LoadArgs,
    count: u64,
) -> CliResult<ReadsReport> {
    stage.start_peers().await?;
    let events = before.events.unwrap_or_default();
    say!("Recording {events} events...");
    stage.start_collectors(before.collectors)?;
    let mut sampler = Sampler::default();
    sampler.load(stage).await?;
    sampler.settle(stage, events).await;
    stage.stop_collectors().await;
    let logs = some_logs(stage).await?;
    stage.configure(meanwhile)?;
    stage.start_collectors(meanwhile.collectors)?;
    say!(
        "Reading {count} histories and {count} ranges: {} meanwhile...",
        meanwhile.words()
    );
    let (mut histories, mut ranges) = (Reads::default(), Reads::default());
    let (began, first) = (Instant::now(), poll_status(stage.session.client()).await);
    for _ in 0..count {
        let log = logs.choose(&mut rand::rng()).map_or(&[][..], Vec::as_slice);
        history(stage, log, &mut histories).await?;
        range(stage, first.final_height(), &mut ranges).await?;
    }
    let transactions = |cluster: &e2l_devnet::NetworkStatus| {
        let all = cluster.peers.values().map(|status| status.transactions);
        all.max().unwrap_or_default()
    };
    let last = poll_status(stage.session.client()).await;
    let written = transactions(&last).saturating_sub(transactions(&first));
    let seconds = began.elapsed().as_secs_f64();
    stage.stop_collectors().await;
    Ok(ReadsReport {
        events: transactions(&first),
        written_events_per_second: written as f64 / seconds,
        history: histories.report(),
        range: ranges.report(),
    })
}

/// Returns the log names of some containers' histories.
async fn some_logs(stage: &Stage) -> CliResult<Vec<Vec<u8>>> {
    let request = wire::EventsRequest {
        from_height: 1,
        limit: CHOICE,
        ..wire::EventsRequest::default()
    };
    let mut replies = stage.session.events(request, false).await?;
    let mut logs = BTreeSet::new();
    while let Some(reply) = replies.next().await {
        for event in reply?.events {
            let record = EventRecord::try_from(event)
                .map_err(|error| CliError::usage(error, "build e2l and e2l-peer from the same source"))?;
            let subject = Subject::of(&record.actor_id);
            logs.extend(subject.map(|id| Recording::by(&record.actor, &record.sender, id).log()));
        }
    }
    Ok(logs.into_iter().collect())
}

async fn history(stage: &Stage, log: &[u8], reads: &mut Reads) -> CliResult<()> {
    let verifier = stage.session.verifier()?;
    let config = stage.session.config();
    // The genesis has the billing contract and one that keeps events.
    let mut names = config.chaincodes.iter().map(|contract| contract.name.as_str());
    let chaincode = names.find(|name| *name != "billing").unwrap_or_default();
    let began = Instant::now();
    let read = verifier.log(chaincode, log).await?;
    if read.entries.is_empty() {
        return Err(CliError::refused(
            format!(
                "the history {} is empty, though the ledger has events of it",
                String::from_utf8_lossy(log)
            ),
            "run it again with --dir DIR, and see DIR/logs",
        ));
    }
    reads.note(began, read.entries.len());
    Ok(())
}

async fn range(stage: &Stage, height: u64, reads: &mut Reads) -> CliResult<()> {
    let request = wire::EventsRequest {
        from_height: rand::rng().random_range(1..=height.max(1)),
        limit: RANGE,
        ..wire::EventsRequest::default()
    };
    let began = Instant::now();
    let mut replies = stage.session.events(request, true).await?;
    let mut events = 0;
    while let Some(reply) = replies.next().await {
        events += reply?.events.len();
    }
    reads.note(began, events);
    Ok(())
}
