//! Threads for work that other tasks must not delay.

use std::io;
use tokio::runtime::{Builder, Handle, Runtime};

/// A dedicated Tokio runtime. Dropping it ends its tasks without blocking, so an async task may drop it.
#[derive(Debug)]
pub struct Threads {
    handle: Handle,
    /// `None` only during `drop`.
    runtime: Option<Runtime>,
}

impl Threads {
    /// Starts a runtime with one worker thread of this name.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn one(name: &str) -> io::Result<Self> {
        Self::start(Builder::new_multi_thread().thread_name(name).worker_threads(1))
    }

    /// Starts one thread with this name for each core.
    pub(crate) fn per_core(name: &str) -> io::Result<Self> {
        Self::start(Builder::new_multi_thread().thread_name(name))
    }

    fn start(builder: &mut Builder) -> io::Result<Self> {
        let runtime = builder.enable_all().build()?;
        Ok(Self {
            handle: runtime.handle().clone(),
            runtime: Some(runtime),
        })
    }

    pub(crate) fn handle(&self) -> &Handle {
        &self.handle
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
