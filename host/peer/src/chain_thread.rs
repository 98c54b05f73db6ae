//! The thread that owns the chain.

use crate::chain::{Chain, ChainError};
use e2l_client::Thread;
use e2l_ledger::Block;
use e2l_ledger::proof::FinalHeaderProof;
use std::sync::{Arc, mpsc};
use tokio::sync::{Semaphore, oneshot};

/// Questions that wait at once between blocks; more wait elsewhere.
const QUESTIONS: usize = 4;

type Job = Box<dyn FnOnce(&mut Chain) + Send>;

/// Sends work to the chain's thread.
#[derive(Clone)]
pub struct ChainThread {
    jobs: mpsc::Sender<Job>,
    questions: Arc<Semaphore>,
    /// The one place for a fetched block.
    import: Arc<Semaphore>,
}

impl ChainThread {
    /// Starts the thread; it ends when the last handle is dropped.
    ///
    /// # Errors
    /// The system gives no thread.
    pub fn start(mut chain: Chain) -> std::io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Job>();
        std::thread::Builder::new()
            .name("execute".to_owned())
            .stack_size(e2l_runtime::REQUIRED_STACK_BYTES)
            .spawn(move || {
                for job in queue {
                    job(&mut chain);
                }
            })?;
        Ok(Self {
            jobs,
            questions: Arc::new(Semaphore::new(QUESTIONS)),
            import: Arc::new(Semaphore::new(1)),
        })
    }

    /// Looks something up between blocks, for somebody who may go before it is his turn. However many ask, the next block waits for a
    /// few questions at most.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or what `work` returns.
    pub async fn ask<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Chain) -> Result<T, ChainError> + Send + 'static,
    ) -> Result<T, ChainError> {
        let thread = Thread::for_call().await;
        let turn = self.questions.clone().acquire_owned().await;
        let asked = Arc::new(());
        let wanted = Arc::downgrade(&asked);
        let answer = self.run(move |chain| {
            let _until_answered = (thread, turn);
            if wanted.strong_count() == 0 {
                // Nobody hears it.
                return Err(ChainError::Stopped);
            }
            work(chain)
        });
        let answer = answer.await;
        drop(asked);
        answer.map_err(|_| ChainError::Stopped)?
    }

    /// Executes a fetched block. Only one is queued at a time, so fetches that are cancelled leave no pile of blocks behind.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or as [`Chain::import`].
    pub async fn import(&self, block: Block, proof: Option<FinalHeaderProof>) -> Result<(), ChainError> {
        let place = self.import.clone().acquire_owned().await;
        let imported = self.run(move |chain| {
            let _until_executed = place;
            chain.import(block, proof.as_ref())
        });
        imported.await.map_err(|_| ChainError::Stopped)?
    }

    /// Runs `work` on the thread after all that was sent before.
    ///
    /// # Errors
    /// [`ChainError::Stopped`], or what `work` returns.
    pub fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Chain) -> Result<T, ChainError> + Send + 'static,
    ) -> oneshot::Receiver<Result<T, ChainError>> {
        let (sender, receiver) = oneshot::channel();
        let job: Job = Box::new(move |chain| {
            // Whoever asked may have gone; the work is done all the same.
            let _ = sender.send(work(chain));
        });
        // A failed send drops the job and with it the sender: the receiver sees that the thread is gone.
        let _ = self.jobs.send(job);
        receiver
    }
}
