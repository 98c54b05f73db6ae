//! The collector as a process: its threads, its end.
//!
//! This is part of the library and not of the program, because what is `async` is compiled where it is polled: a program that
//! polled it would compile the whole collector a second time.

use crate::{Collector, CollectorOptions};
use anyhow::Result;
use e2l_daemon::{asked_to_stop, say_ready};
use e2l_transport::raise_open_file_limit;
use std::time::Duration;

/// Threads that run tasks: several would wake each other for every event. What may keep one of them
/// for long says so, and another thread takes over meanwhile.
const WORKERS: usize = 1;
/// How long work under way may take when the collector stops.
const GRACE: Duration = Duration::from_secs(1);

/// Runs a collector until its source ends (if its options say so), or the process is told to end: by a signal, or, with
/// `exit_with_parent`, when standard input closes.
///
/// # Errors
/// The collector cannot start, or its spool cannot be written.
pub fn collect(options: CollectorOptions, exit_with_parent: bool) -> Result<()> {
    // Each segment of a backlog is an open file, and a rewind or a reopening adds as many.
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
