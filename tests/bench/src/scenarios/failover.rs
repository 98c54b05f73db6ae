//! Kills the leader repeatedly under load. Measures the pause in finality, and checks that no event is lost.

use crate::probe::collector_stats::CollectorStats;
use crate::probe::collector_stats::read_stats;
use crate::stage::accounts::Accounts;
use crate::stage::load_args::LoadArgs;
use crate::stage::network::Stage;
use crate::stage::sampler::Sampler;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::say;
use e2l_cli::unix_now_nano;
use e2l_devnet::{NetworkStatus, poll_status};
use e2l_devnet::{READY_TIMEOUT, wait_for_all};
use serde::Serialize;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Longest wait for finals after a kill, and for the killed peer to catch up.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval.
const EVERY: Duration = Duration::from_millis(50);
/// The time for which all peers run undisturbed before a kill.
const QUIET: Duration = Duration::from_secs(2);
/// A pause is attributed to a kill if it begins at most this long after it, because replies may still be in
/// flight.
const CAUSED_NANO: i64 = 1_000_000_000;

/// The effect of killing the leader.
#[derive(Debug, Clone, Serialize)]
pub struct FailoverReport {
    /// Events a second offered meanwhile.
    pub offered_events_per_second: Option<f64>,
    /// Longest pause in finals that any collector saw at each kill, milliseconds; 0 where none saw one of 50 ms.
    pub gaps_ms: Vec<f64>,
    /// The median of `gaps_ms`.
    pub median_ms: f64,
    /// The maximum of `gaps_ms`.
    pub max_ms: f64,
    /// The counts of lost and duplicated events, which must be 0.
    pub accounts: Accounts,
}

/// Kills `kills` leaders while `args` is offered.
///
/// # Errors
/// Something does not start, or nothing becomes final any more after a kill.
pub async fn failover(stage: &mut Stage, args: &LoadArgs, kills: u32) -> CliResult<FailoverReport> {
    stage.start_peers().await?;
    stage.start_collectors(args.collectors)?;
    wait(stage, "anything", |cluster| least(cluster) > 0).await?;
    let mut moments = Vec::new();
    for kill in 1..=kills {
        sleep(QUIET).await;
        say!("Killing the leader, {kill} of {kills}...");
        moments.push(kill_leader(stage).await?);
    }
    sleep(QUIET).await;
    let each = read_stats(&stage.stop_collectors().await)?;
    let gaps_ms: Vec<f64> = moments.iter().map(|moment| gap(*moment, &each)).collect();
    let taken = each.iter().map(|stats| stats.taken).sum();
    Sampler::default().settle(stage, taken).await;
    let mut sorted = gaps_ms.clone();
    sorted.sort_by(f64::total_cmp);
    Ok(FailoverReport {
        offered_events_per_second: args.rate,
        median_ms: median(&sorted),
        max_ms: sorted.last().copied().unwrap_or_default(),
        gaps_ms,
        accounts: Accounts::take(stage, taken).await?,
    })
}

/// Kills the leader, restarts it, and waits until it has caught up. Returns the time of the kill.
async fn kill_leader(stage: &mut Stage) -> CliResult<i64> {
    let cluster = poll_status(stage.session.client()).await;
    let leader = cluster.leader().map(str::to_owned);
    let taken = leader.and_then(|leader| Some((stage.network.take_peer(&leader)?, leader)));
    let (daemon, leader) = taken
        .ok_or_else(|| CliError::usage("no peer leads", "run it again with --dir DIR, and see DIR/logs"))?;
    let before = cluster
        .peers
        .values()
        .map(|status| status.transactions)
        .max()
        .unwrap_or_default();
    let moment = unix_now_nano();
    daemon
        .kill()
        .await
        .map_err(|error| CliError::usage(format!("cannot kill {leader}'s peer: {error}"), "run it again"))?;
    wait(stage, "new events", |cluster| {
        cluster.leader().is_some_and(|now| now != leader) && least(cluster) > before
    })
    .await?;
    let height = poll_status(stage.session.client()).await.final_height();
    stage.restart_peer(&leader, READY_TIMEOUT).await?;
    wait(stage, "what the killed peer missed", |cluster| {
        cluster
            .peers
            .get(&leader)
            .is_some_and(|status| status.final_height >= height)
    })
    .await?;
    wait_for_all(stage.session.client()).await?;
    Ok(moment)
}

fn least(cluster: &NetworkStatus) -> u64 {
    let transactions = cluster.peers.values().map(|status| status.transactions);
    transactions.min().unwrap_or_default()
}

async fn wait(stage: &Stage, what: &str, is_so: impl Fn(&NetworkStatus) -> bool) -> CliResult<()> {
    let deadline = Instant::now() + TIMEOUT;
    while !is_so(&poll_status(stage.session.client()).await) {
        if Instant::now() > deadline {
            return Err(CliError::refused(
                format!("{what} did not become final within {} s", TIMEOUT.as_secs()),
                "run it again with --dir DIR, and see DIR/logs",
            ));
        }
        sleep(EVERY).await;
    }
    Ok(())
}

/// The longest pause around a kill that any collector saw, milliseconds.
fn gap(kill: i64, each: &[CollectorStats]) -> f64 {
    let pauses = each.iter().flat_map(|stats| &stats.pauses);
    let caused = pauses.filter(|(from, to)| *from <= kill + CAUSED_NANO && *to > kill);
    let longest = caused.map(|(from, to)| to - from).max();
    longest.unwrap_or_default() as f64 / 1e6
}

fn median(sorted: &[f64]) -> f64 {
    let middle = sorted.len() / 2;
    match (sorted.len() % 2, sorted.get(middle)) {
        (_, None) => 0.0,
        (0, Some(high)) => (sorted[middle - 1] + high) / 2.0,
        (_, Some(value)) => *value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gap_is_the_longest_pause_that_the_kill_caused() {
        let ms = 1_000_000;
        let stats = |pauses: &[(i64, i64)]| CollectorStats {
            pauses: pauses.iter().map(|(from, to)| (from * ms, to * ms)).collect(),
            ..CollectorStats::default()
        };
        let each = [
            stats(&[(100, 900), (4990, 5700)]),
            stats(&[(5200, 6500), (6100, 9000)]),
        ];
        assert!((gap(5000 * ms, &each) - 1300.0).abs() < 1e-9);
        assert!(gap(20_000 * ms, &each).abs() < 1e-9);
    }

    #[test]
    fn medians() {
        assert!((median(&[1.0, 2.0, 9.0]) - 2.0).abs() < 1e-9);
        assert!((median(&[1.0, 2.0, 4.0, 9.0]) - 3.0).abs() < 1e-9);
        assert!(median(&[]).abs() < 1e-9);
    }
}
