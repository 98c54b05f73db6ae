//! Keeps costly checks of another peer's reply off the async workers.
//!
//! A reply of 64 MiB can take seconds to check. If that occupied the workers, this peer would miss
//! heartbeats.

use std::future::poll_fn;
use std::pin::pin;
use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs a future that may compute for a long time between its awaits. Meanwhile, tokio moves the other tasks
/// to another thread.
pub async fn off_workers<F: Future>(future: F) -> F::Output {
    if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
        return future.await;
    }
    let mut future = pin!(future);
    poll_fn(|context| tokio::task::block_in_place(|| future.as_mut().poll(context))).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_go_on_during_a_long_check() {
        let check = tokio::spawn(off_workers(async {
            let (done, waiting) = std::sync::mpsc::channel();
            tokio::spawn(async move { done.send(()) });
            waiting.recv_timeout(Duration::from_secs(30))
        }));
        assert_eq!(check.await.unwrap(), Ok(()));
    }
}
