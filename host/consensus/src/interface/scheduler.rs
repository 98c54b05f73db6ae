//! Abstracts threads and randomness, the sources of nondeterminism, so that the simulator can replace them.

use std::fmt::Debug;
use std::hash::{BuildHasher, RandomState};
use tokio::sync::oneshot;

/// Work that may block its thread.
pub type Job = Box<dyn FnOnce() + Send>;

/// Runs blocking work, and draws random numbers.
pub trait Scheduler: Debug + Send + Sync + 'static {
    /// Runs a job without blocking the async tasks. A job that cannot be run is dropped.
    fn spawn_blocking(&self, job: Job);

    /// Returns a random number in `0.0..1.0`. It need not be unpredictable.
    fn random(&self) -> f64;
}

/// The production [`Scheduler`]: Tokio's blocking threads and the operating system's randomness.
#[derive(Debug, Clone, Copy)]
pub struct System;

impl Scheduler for System {
    fn spawn_blocking(&self, job: Job) {
        tokio::task::spawn_blocking(job);
    }

    fn random(&self) -> f64 {
        (RandomState::new().hash_one(0u8) % 1000) as f64 / 1000.0
    }
}

/// A blocking job has panicked, or was dropped because the process is ending.
#[derive(Debug, thiserror::Error)]
#[error("this peer is stopping")]
pub struct Stopped;

/// Runs blocking work, and waits for its result. The work goes on if the caller stops waiting.
///
/// # Errors
/// See [`Stopped`].
pub async fn run_blocking<T: Send + 'static>(
    scheduler: &dyn Scheduler,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Stopped> {
    let (done, result) = oneshot::channel();
    scheduler.spawn_blocking(Box::new(move || drop(done.send(work()))));
    result.await.map_err(|_| Stopped)
}
