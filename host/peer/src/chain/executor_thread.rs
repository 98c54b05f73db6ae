//! The thread that executes blocks. It has the stack that deep contract calls need.

use super::executor::{BlockExecutor, ChainError};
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
    /// Only jobs lock it.
    executor: Arc<Mutex<BlockExecutor>>,
    /// The one place for a fetched block.
    import: Arc<Semaphore>,
}

impl ExecutorThread {
    /// Starts the thread; it ends when the last handle is dropped.
    ///
    /// # Errors
    /// The system gives no thread.
    pub fn start(executor: BlockExecutor, platform: &dyn Platform) -> std::io::Result<Self> {
        Ok(Self {
            jobs: Arc::new(platform.start_executor()?),
            executor: Arc::new(Mutex::new(executor)),
            import: Arc::new(Semaphore::new(1)),
        })
    }

    /// Executes a fetched block. Only one is queued at a time, so fetches that are cancelled leave no pile of blocks behind.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or as [`BlockExecutor::import`].
    pub async fn import(&self, block: Block, proof: Option<FinalHeaderProof>) -> Result<(), ChainError> {
        let place = self.import.clone().acquire_owned().await;
        let imported = self.run(move |executor| {
            let _until_executed = place;
            executor.import(block, proof.as_ref())
        });
        imported.await.map_err(|_| ChainError::Stopped)?
    }

    /// Runs `work` on the thread after all that was sent before.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or what `work` returns.
    pub fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut BlockExecutor) -> Result<T, ChainError> + Send + 'static,
    ) -> oneshot::Receiver<Result<T, ChainError>> {
        let (sender, receiver) = oneshot::channel();
        let executor = self.executor.clone();
        (self.jobs)(Box::new(move || {
            // Whoever asked may have gone; the work is done all the same.
            let _ = sender.send(work(&mut executor.lock()));
        }));
        receiver
    }
}
