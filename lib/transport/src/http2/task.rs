//! Background work that ends with its owner.

use futures::FutureExt;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// Work in the background. Dropping the `Task` drops the work, or its result if it has finished.
#[derive(Debug)]
pub(crate) struct Task<T> {
    _result: Option<T>,
    running: Option<JoinHandle<T>>,
}

impl<T: Send + 'static> Task<T> {
    /// Runs `work` on `runtime`.
    pub(crate) fn spawn(runtime: &Handle, work: impl Future<Output = T> + Send + 'static) -> Self {
        Self {
            _result: None,
            running: Some(runtime.spawn(work)),
        }
    }

    /// Polls `work` once on the current thread, and spawns it on `runtime` only if it has not finished. That
    /// saves a task for most short messages.
    pub(crate) fn begin(runtime: &Handle, work: impl Future<Output = T> + Send + 'static) -> Self {
        let mut work = Box::pin(work);
        match work.as_mut().now_or_never() {
            Some(result) => Self {
                _result: Some(result),
                running: None,
            },
            None => Self::spawn(runtime, work),
        }
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        if let Some(running) = &self.running {
            running.abort();
        }
    }
}
