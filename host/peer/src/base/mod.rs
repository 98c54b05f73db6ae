//! The [`Process`] that all rooms (the peer's top-level modules) share: settings, alarms, shutdown and the
//! [`Platform`].
//!
//! Rooms read the wall clock, run blocking work and connect to peers only through the platform. For timers
//! and tasks they use tokio. So the same code runs on the operating system and in the simulator.

mod alarms;
mod components;
pub mod data_dir;
mod engine;
mod off_workers;
mod options;
mod platform;
mod shutdown;

pub use alarms::{Cause, Kind};
pub use components::ComponentDirectory;
pub use engine::Engine;
pub use off_workers::off_workers;
pub use options::{
    ConnectionOptions, MovedPeer, PeerOptions, PoolOptions, RaftSettings, ScrubOptions, read_genesis,
};
pub use platform::{Connection, JobQueue, Platform};

use alarms::Alarms;
use e2l_consensus::{Stopped, run_blocking};
use e2l_transport::Thread;
use shutdown::Shutdown;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// The process-wide services that all rooms share.
pub struct Process {
    /// The active alarms.
    pub alarms: Alarms,
    /// The shutdown signal and its reason.
    pub shutdown: Shutdown,
    /// Clock, threads and network.
    pub platform: Arc<dyn Platform>,
    started: Instant,
}

impl Process {
    /// Creates the shared services, with no active alarm.
    pub fn new(platform: Arc<dyn Platform>) -> Arc<Self> {
        Arc::new(Self {
            alarms: Alarms::default(),
            shutdown: Shutdown::default(),
            platform,
            started: Instant::now(),
        })
    }

    /// Returns the wall-clock time, in nanoseconds since the Unix epoch.
    pub fn now_nano(&self) -> i64 {
        self.platform.now_nano()
    }

    /// Waits for the next whole second since the process started. All periodic checks share this tick,
    /// because waking an idle process costs more than the checks do.
    pub async fn tick(&self) {
        let next = Duration::from_secs(self.started.elapsed().as_secs() + 1);
        tokio::time::sleep_until(self.started + next).await;
    }

    /// Spawns an essential task. If it panics, the peer stops.
    pub fn spawn(self: &Arc<Self>, task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
        let process = self.clone();
        tokio::spawn(async move { process.shutdown.unless_panicked(task).await })
    }

    /// Runs disk or CPU-heavy work on a blocking thread. Each gRPC caller may occupy only a limited number of
    /// threads, so inside a call this first waits until the caller is below its limit.
    ///
    /// # Errors
    /// The work has panicked, or the process is ending.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let thread = Thread::for_call().await;
        let work = move || {
            let _occupied = thread;
            work()
        };
        run_blocking(&*self.platform, work).await
    }
}
