//! Runs a command, and measures its time and memory.

use crate::probe::process::ProcSample;
use crate::stage::network::Stage;
use e2l_cli::error::{CliError, CliResult};
use e2l_devnet::{Daemon, sibling};
use serde::Serialize;
use std::ffi::OsStr;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::process::Command;
use tokio::time::{Instant, sleep};

/// The interval at which the command's memory is sampled.
const EVERY: Duration = Duration::from_millis(20);

/// The cost of one command.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Reading {
    /// The wall-clock time in seconds.
    pub seconds: f64,
    /// The CPU time of the command and all peers, in seconds.
    pub cpu_seconds: f64,
    /// The peak resident set in bytes.
    pub peak_rss_bytes: u64,
    /// The size of its standard output in bytes.
    pub output_bytes: u64,
}

impl Reading {
    /// Returns this command's CPU time as a multiple of another's, which counts as at least one clock tick.
    pub fn cpu_over(self, other: Self) -> f64 {
        self.cpu_seconds / other.cpu_seconds.max(0.01)
    }
}

/// Runs `e2l` for the first actor, in the network's directory, and with a cache there.
///
/// # Errors
/// The command cannot be started, or fails.
pub async fn read(stage: &Stage, arguments: &[&str]) -> CliResult<Reading> {
    read_output(stage, arguments).await.map(|(reading, _)| reading)
}

/// Like [`read`], but also returns the command's standard output.
///
/// # Errors
/// The command cannot be started, or fails.
pub async fn read_output(stage: &Stage, arguments: &[&str]) -> CliResult<(Reading, Vec<u8>)> {
    let directory = std::path::absolute(stage.network.dir.path())?;
    let mut command = Command::new(sibling("e2l")?);
    command
        .args(["--output", "json"])
        .args(arguments)
        .current_dir(&directory)
        .env("E2L_NETWORK", &directory)
        .env("XDG_CACHE_HOME", directory.join("cache"));
    measure(
        command,
        &Vec::from_iter(stage.network.peers.iter().map(Daemon::pid)),
    )
    .await
}

/// Runs a command, and returns its cost and its standard output. The CPU time includes that of the processes `peers`.
///
/// # Errors
/// The command cannot be started, or fails.
pub async fn measure(mut command: Command, peers: &[u32]) -> CliResult<(Reading, Vec<u8>)> {
    let named = command.as_std();
    let words = std::iter::once(named.get_program()).chain(named.get_args());
    let named = Vec::from_iter(words.map(OsStr::to_string_lossy)).join(" ");
    let failed = |why: String| CliError::refused(format!("{named}: {why}"), "run it again with --keep DIR");
    let cpu_of = |pid: u32| ProcSample::read(pid).unwrap_or_default().cpu;
    let cpu_of_peers = || -> Duration { peers.iter().copied().map(cpu_of).sum() };
    let (began, cpu_before) = (Instant::now(), cpu_of_peers());
    let child = command.stdout(Stdio::piped()).kill_on_drop(true).spawn();
    let mut child = child.map_err(|error| failed(error.to_string()))?;
    let pid = child.id().unwrap_or_default();
    let mut output = Vec::new();
    let mut peak = 0;
    if let Some(mut stdout) = child.stdout.take() {
        let mut reading = std::pin::pin!(stdout.read_to_end(&mut output));
        loop {
            tokio::select! {
                _ = &mut reading => break,
                () = sleep(EVERY) => peak = peak.max(ProcSample::read(pid).map_or(0, |sample| sample.peak_rss)),
            }
        }
    }
    // The command has ended, but it is still listed until it is waited for.
    let cpu = (cpu_of(pid) + cpu_of_peers()).saturating_sub(cpu_before);
    let status = child.wait().await.map_err(|error| failed(error.to_string()))?;
    if !status.success() {
        return Err(failed(status.to_string()));
    }
    let reading = Reading {
        seconds: began.elapsed().as_secs_f64(),
        cpu_seconds: cpu.as_secs_f64(),
        peak_rss_bytes: peak,
        output_bytes: output.len() as u64,
    };
    Ok((reading, output))
}
