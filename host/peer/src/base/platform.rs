//! The peer's interface to clock, threads and network, which the simulator replaces.

use e2l_consensus::{Job, Scheduler, System};
use e2l_transport::{Target, connect, connect_lazy};
use futures::FutureExt;
use futures::future::BoxFuture;
use std::io;
use std::sync::mpsc;
use std::time::{SystemTime, UNIX_EPOCH};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::ServiceExt;
use tower::util::BoxCloneSyncService;

/// Carries gRPC calls to one peer.
pub type Connection = BoxCloneSyncService<Request<Body>, Response<Body>, Status>;

/// A queue whose jobs run one after the other.
pub type JobQueue = Box<dyn Fn(Job) + Send + Sync>;

/// The environment that a peer runs in. [`System`] implements it with the operating system.
pub trait Platform: Scheduler {
    /// Returns the wall-clock time, in nanoseconds since the Unix epoch.
    fn now_nano(&self) -> i64;

    /// Starts the thread that executes blocks. It ends when the queue is dropped.
    ///
    /// # Errors
    /// The thread cannot be spawned.
    fn start_executor(&self) -> io::Result<JobQueue>;

    /// Returns a lazy connection to `target`: it connects at the first call, and reconnects when it is lost.
    fn connect(&self, target: &Target) -> Connection;

    /// Checks that `target` can be reached. The error is a human-readable message.
    fn probe(&self, target: Target) -> BoxFuture<'static, Result<(), String>>;
}

impl Platform for System {
    fn now_nano(&self) -> i64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
    }

    fn start_executor(&self) -> io::Result<JobQueue> {
        let (jobs, queue) = mpsc::channel::<Job>();
        std::thread::Builder::new()
            .name("execute".to_owned())
            .stack_size(e2l_runtime::REQUIRED_STACK_BYTES)
            .spawn(move || queue.into_iter().for_each(|job| job()))?;
        // A failed send drops the job, which tells its caller that the thread is gone.
        Ok(Box::new(move |job| drop(jobs.send(job))))
    }

    fn connect(&self, target: &Target) -> Connection {
        Connection::new(connect_lazy(target).map_response(|answer| answer.map(Body::new)))
    }

    fn probe(&self, target: Target) -> BoxFuture<'static, Result<(), String>> {
        async move {
            connect(&target)
                .await
                .map(drop)
                .map_err(|error| error.to_string())
        }
        .boxed()
    }
}
