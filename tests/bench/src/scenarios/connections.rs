//! Measures many connected collectors that each send few events.

use crate::probe::histogram::{Histogram, Latency};
use crate::stage::accounts::Accounts;
use crate::stage::network::Stage;
use crate::stage::sampler::Sampler;
use crate::stage::simulated_collector::SimulatedCollector;
use e2l_cli::error::CliResult;
use e2l_cli::say;
use e2l_cli::unix_now_nano;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::iter;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::Serialize;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The most concurrent TLS handshakes.
const HANDSHAKES: usize = 32;

/// The results with many connections.
#[derive(Debug, Clone, Serialize)]
pub struct ConnectionsReport {
    /// Connections that were wanted, each with a certificate of its own.
    pub wanted: u32,
    /// The number of connections that were established.
    pub connected: u64,
    /// The distinct error messages.
    pub failures: Vec<String>,
    /// The time to connect all collectors, in seconds.
    pub connect_seconds: f64,
    /// The total rate of all collectors.
    pub offered_events_per_second: f64,
    /// Events that became final.
    pub events: u64,
    /// From the intended moment until final.
    pub latency_ms: Latency,
    /// Largest resident set of each peer, bytes.
    pub peer_peak_rss_bytes: Vec<u64>,
    /// The counts of lost and duplicated events, which must be 0.
    pub accounts: Accounts,
    /// A note on how the simulated collectors differ from real ones.
    pub note: &'static str,
}

/// The result of one simulated collector.
#[derive(Default)]
struct Sent {
    latencies: Histogram,
    failure: Option<String>,
}

/// Connects `count` collectors, each of which sends one event every `interval`, for `time`.
///
/// # Errors
/// The peers do not start, or the ledger cannot be read back.
pub async fn connections(
    stage: &mut Stage,
    count: u32,
    interval: Duration,
    time: Duration,
) -> CliResult<ConnectionsReport> {
    allow_files();
    stage.allow_connections(count)?;
    stage.start_peers().await?;
    say!("Connecting {count} collectors...");
    let began = Instant::now();
    let members = (0..count).map(|index| SimulatedCollector::open(&stage.network.dir, index));
    let members = members.collect::<CliResult<Vec<_>>>()?;
    let tried: Vec<Result<SimulatedCollector, String>> = iter(members)
        .map(|mut member| async move {
            let connected = member.connect().await;
            connected.map(|()| member).map_err(|error| error.to_string())
        })
        .buffer_unordered(HANDSHAKES)
        .collect()
        .await;
    let connect_seconds = began.elapsed().as_secs_f64();
    let (mut members, mut failures) = (Vec::new(), Vec::new());
    for member in tried {
        match member {
            Ok(member) => members.push(member),
            Err(failure) => failures.push(failure),
        }
    }
    let connected = members.len() as u64;
    say!(
        "{connected} are connected; one event each every {} s...",
        interval.as_secs()
    );
    let load = Load {
        start: Instant::now(),
        start_nano: unix_now_nano(),
        interval,
        rounds: (time.as_secs_f64() / interval.as_secs_f64()).ceil().max(1.0) as u32,
    };
    let part = interval / count.max(1);
    let speaking = (0..)
        .zip(members)
        .map(|(index, member)| load.speak(member, part * index));
    let sent = join_all(speaking).await;
    let mut latencies = Histogram::default();
    for one in sent {
        latencies.merge(&one.latencies);
        failures.extend(one.failure);
    }
    failures.sort_unstable();
    failures.dedup();
    let mut sampler = Sampler::default();
    sampler.settle(stage, latencies.count()).await;
    Ok(ConnectionsReport {
        wanted: count,
        connected,
        failures,
        connect_seconds,
        offered_events_per_second: connected as f64 / interval.as_secs_f64(),
        events: latencies.count(),
        latency_ms: latencies.latency(),
        peer_peak_rss_bytes: stage
            .network
            .peers
            .iter()
            .map(|peer| sampler.sample(peer).peak_rss)
            .collect(),
        accounts: Accounts::take(stage, latencies.count()).await?,
        note: "the collectors are connections of one process, each with its own certificate, chain of batches and \
               TLS session; they have no spool and no engine",
    })
}

/// Raises the limit of open files to its maximum, for this process and the peers that it starts.
fn allow_files() {
    if let Ok((_, most)) = getrlimit(Resource::RLIMIT_NOFILE) {
        // If this fails, the connections that fail report the cause.
        let _ = setrlimit(Resource::RLIMIT_NOFILE, most, most);
    }
}

/// The schedule on which the collectors send events.
struct Load {
    start: Instant,
    start_nano: i64,
    interval: Duration,
    rounds: u32,
}

impl Load {
    async fn speak(&self, mut member: SimulatedCollector, offset: Duration) -> Sent {
        let mut sent = Sent::default();
        for round in 0..self.rounds {
            let after = offset + self.interval * round;
            sleep_until(self.start + after).await;
            let intended = self.start_nano + i64::try_from(after.as_nanos()).unwrap_or_default();
            if let Err(error) = member.submit(intended).await {
                sent.failure = Some(error.to_string());
                break;
            }
            let micros = (unix_now_nano() - intended) / 1000;
            sent.latencies.add(u64::try_from(micros).unwrap_or_default());
        }
        sent
    }
}
