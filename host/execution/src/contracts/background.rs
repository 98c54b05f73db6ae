//! Compiles proposed contracts on a background thread while the actors vote. The result does not depend on
//! when a contract is compiled, so no block depends on this thread's progress.

use e2l_ledger::Digest;
use e2l_runtime::{AdmissionError, Admitted, REQUIRED_STACK_BYTES, Runtime, StaticLimits};
use parking_lot::{Condvar, Mutex};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

/// Most components that are queued or whose results are kept. Beyond that the oldest is evicted, and compiled
/// when it is needed.
const MAX_JOBS: usize = 8;

type Compiled = Result<Admitted, AdmissionError>;

struct Job {
    digest: Digest,
    bytes: Vec<u8>,
    done: SyncSender<Compiled>,
    cancelled: Arc<AtomicBool>,
}

/// The handle to a job's result. Dropping the handle cancels the job's test compilation in a child process.
struct Ticket {
    digest: Digest,
    compiled: Receiver<Compiled>,
    cancelled: Arc<AtomicBool>,
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }
}

/// The jobs that wait for the compiler thread, in order.
#[derive(Default)]
struct Queue {
    state: Mutex<QueueState>,
    changed: Condvar,
}

#[derive(Default)]
struct QueueState {
    jobs: VecDeque<Job>,
    closed: bool,
}

/// The background compiler. Its thread starts with the first job.
pub(crate) struct BackgroundCompiler {
    runtime: Arc<Runtime>,
    queue: Arc<Queue>,
    has_thread: bool,
    /// The jobs whose results were not taken yet, oldest first.
    begun: VecDeque<Ticket>,
}

impl BackgroundCompiler {
    pub(crate) fn new(runtime: Arc<Runtime>) -> Self {
        Self {
            runtime,
            queue: Arc::default(),
            has_thread: false,
            begun: VecDeque::new(),
        }
    }

    /// Queues a component that has passed the static checks. Never blocks.
    pub(crate) fn begin(&mut self, digest: Digest, bytes: Vec<u8>) {
        if self.begun.iter().any(|ticket| ticket.digest == digest) || !self.thread() {
            return;
        }
        if self.begun.len() >= MAX_JOBS
            && let Some(oldest) = self.begun.pop_front()
        {
            self.queue.withdraw(&oldest.digest);
        }
        let (done, compiled) = sync_channel(1);
        let cancelled = Arc::<AtomicBool>::default();
        self.begun.push_back(Ticket {
            digest,
            compiled,
            cancelled: Arc::clone(&cancelled),
        });
        self.queue.state.lock().jobs.push_back(Job {
            digest,
            bytes,
            done,
            cancelled,
        });
        self.queue.changed.notify_one();
    }

    /// Takes the compilation result for a component, and waits if compilation is in progress. `None` if
    /// compilation has not begun.
    pub(crate) fn take(&mut self, digest: &Digest) -> Option<Compiled> {
        let at = self.begun.iter().position(|ticket| ticket.digest == *digest)?;
        let ticket = self.begun.remove(at)?;
        if self.queue.withdraw(digest) {
            return None;
        }
        // No result arrives if this machine could not compile the component, or the compiler has crashed.
        ticket.compiled.recv().ok()
    }

    /// Drops a component's result, and cancels its compilation.
    pub(crate) fn forget(&mut self, digest: &Digest) {
        self.begun.retain(|ticket| ticket.digest != *digest);
        self.queue.withdraw(digest);
    }

    fn thread(&mut self) -> bool {
        if !self.has_thread {
            let (runtime, queue) = (Arc::clone(&self.runtime), Arc::clone(&self.queue));
            let started = thread::Builder::new()
                .name("compile".to_owned())
                .stack_size(REQUIRED_STACK_BYTES)
                .spawn(move || queue.compile(&runtime));
            match started {
                Ok(_) => self.has_thread = true,
                Err(error) => tracing::warn!(
                    %error, "no thread to compile a proposed component on: it is compiled when it comes into force"
                ),
            }
        }
        self.has_thread
    }
}

impl Drop for BackgroundCompiler {
    fn drop(&mut self) {
        self.queue.state.lock().closed = true;
        self.queue.changed.notify_one();
    }
}

impl Queue {
    /// Removes a job that has not started. Returns `false` if there is none.
    fn withdraw(&self, digest: &Digest) -> bool {
        let mut state = self.state.lock();
        let before = state.jobs.len();
        state.jobs.retain(|job| job.digest != *digest);
        state.jobs.len() < before
    }

    fn compile(&self, runtime: &Runtime) {
        while let Some(job) = self.next() {
            match runtime.admit_ahead(&job.bytes, &StaticLimits::of_accepted(), &job.cancelled) {
                _ if job.cancelled.load(Ordering::Relaxed) => {}
                // This machine is at fault, not the component. Only warn: the component may never be
                // approved, and is compiled again if it is.
                Err(error) if !error.is_verdict() => tracing::warn!(
                    digest = %job.digest, %error,
                    "a proposed component is not compiled ahead: do not approve it before you know why"
                ),
                compiled => drop(job.done.send(compiled)),
            }
        }
    }

    /// Waits for the next job. Returns `None` once the queue is closed.
    fn next(&self) -> Option<Job> {
        let mut state = self.state.lock();
        loop {
            if state.closed {
                return None;
            }
            if let Some(job) = state.jobs.pop_front() {
                return Some(job);
            }
            self.changed.wait(&mut state);
        }
    }
}
