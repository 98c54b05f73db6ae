//! The thread that executes blocks. Its stack is large enough for deep contract calls.

use super::error::ChainError;
use super::executor::BlockExecutor;
use crate::base::{JobQueue, Platform};
use e2l_ledger::Block;
use e2l_ledger::proof::FinalHeaderProof;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::{Semaphore, oneshot};

/// Sends work to the [`BlockExecutor`].
#[derive(Clone)]
pub struct ExecutorThread {
    jobs: Arc<JobQueue>,
    /// Locked only by jobs on the executor thread.
    executor: Arc<Mutex<BlockExecutor>>,
    /// A single permit, so that at most one fetched block is queued.
    import: Arc<Semaphore>,
}

impl ExecutorThread {
    /// Starts the thread. It ends when the last handle is dropped.
    ///
    /// # Errors
    /// The thread cannot be spawned.
    pub fn start(executor: BlockExecutor, platform: &dyn Platform) -> std::io::Result<Self> {
        Ok(Self {
            jobs: Arc::new(platform.start_executor()?),
            executor: Arc::new(Mutex::new(executor)),
            import: Arc::new(Semaphore::new(1)),
        })
    }

    /// Executes a fetched block. Only one block is queued at a time, so that blocks of cancelled fetches
    /// cannot pile up.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or those of [`BlockExecutor::import`].
    pub async fn import(&self, block: Block, proof: Option<FinalHeaderProof>) -> Result<(), ChainError> {
        let place = self.import.clone().acquire_owned().await;
        let imported = self.run(move |executor| {
            let _until_executed = place;
            executor.import(block, proof.as_ref())
        });
        imported.await.map_err(|_| ChainError::Stopped)?
    }

    /// Queues `work` for the executor thread, and returns a receiver for its result.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or the error of `work`.
    pub fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut BlockExecutor) -> Result<T, ChainError> + Send + 'static,
    ) -> oneshot::Receiver<Result<T, ChainError>> {
        let (sender, receiver) = oneshot::channel();
        let executor = self.executor.clone();
        (self.jobs)(Box::new(move || {
            // The caller may have stopped waiting; the work is still done.
            let _ = sender.send(work(&mut executor.lock()));
        }));
        receiver
    }
}
