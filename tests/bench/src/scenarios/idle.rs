//! Measures a peer's CPU and memory without load.

use crate::probe::process::ProcSample;
use crate::probe::threads::Threads;
use crate::stage::network::Stage;
use e2l_cli::error::CliResult;
use serde::Serialize;
use std::time::Duration;
use tokio::time::sleep;

/// The peers finish their start within this time.
const WARM_UP: Duration = Duration::from_secs(3);

/// The highest values among three idle peers.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct IdleReport {
    /// Percent of one core.
    pub cpu_percent: f64,
    /// Resident memory without the executable, which all peers of a machine share.
    pub private_bytes: u64,
    /// All resident memory.
    pub rss_bytes: u64,
}

/// Starts the peers, and measures them for `time`.
///
/// # Errors
/// A peer does not start.
pub async fn idle(stage: &mut Stage, time: Duration) -> CliResult<IdleReport> {
    stage.start_peers().await?;
    sleep(WARM_UP).await;
    let pids = Vec::from_iter(stage.network.peers.iter().map(|peer| peer.pid()));
    let mut threads = vec![Threads::default(); pids.len()];
    let mut cpu = || {
        let each = pids.iter().zip(&mut threads);
        Vec::from_iter(each.map(|(pid, threads)| {
            threads.look(*pid);
            threads.total()
        }))
    };
    let before = cpu();
    sleep(time).await;
    let used = cpu()
        .into_iter()
        .zip(before)
        .map(|(after, before)| after.saturating_sub(before));
    let memory = Vec::from_iter(pids.iter().filter_map(|pid| ProcSample::read(*pid)));
    Ok(IdleReport {
        cpu_percent: 100.0 * used.max().unwrap_or_default().div_duration_f64(time),
        private_bytes: memory.iter().map(|sample| sample.private).max().unwrap_or(0),
        rss_bytes: memory.iter().map(|sample| sample.rss).max().unwrap_or(0),
    })
}
