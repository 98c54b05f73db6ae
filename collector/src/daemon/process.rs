//! The collector as a process: its Tokio runtime and its shutdown.
//!
//! This module is in the library because `async` code is compiled in the crate that polls it. If `main.rs`
//! polled the collector's future, the whole collector would be compiled twice.

use super::collector::Collector;
use crate::options::CollectorOptions;
use anyhow::Result;
use e2l_daemon::{asked_to_stop, say_ready};
use e2l_transport::raise_open_file_limit;
use std::time::Duration;

/// Number of Tokio worker threads. Several would wake each other for every event. Slow work runs in
/// `block_in_place`, which hands the other tasks to a new thread.
const WORKERS: usize = 1;
/// How long the runtime's shutdown waits for blocking work.
const GRACE: Duration = Duration::from_secs(1);

/// Runs a collector until a signal stops it, or until its source ends if the options say so. With
/// `exit_with_parent`, it also stops when standard input closes.
///
/// # Errors
/// The collector cannot start, or its spool cannot be written.
pub fn collect(options: CollectorOptions, exit_with_parent: bool) -> Result<()> {
    // The spool holds open each of its files that has unsent events. Rewinding or copying the spool doubles
    // that number.
    raise_open_file_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(WORKERS)
        .enable_all()
        .build()?;
    let collected = runtime.block_on(run(options, exit_with_parent));
    runtime.shutdown_timeout(GRACE);
    collected
}

async fn run(options: CollectorOptions, exit_with_parent: bool) -> Result<()> {
    let mut stop = std::pin::pin!(asked_to_stop(exit_with_parent)?);
    let collector = tokio::select! {
        opened = Collector::open(options) => opened?,
        () = &mut stop => return Ok(()),
    };
    say_ready("");
    Ok(collector.run(stop).await?)
}
