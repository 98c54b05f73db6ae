//! Runs contract queries, a few at a time, on threads with a large enough stack.

use crate::chain::{Chain, Executed};
use e2l_execution::{QueryCall, QueryError, QueryRunner, Reads};
use e2l_ledger::limits::ARGUMENT_MAX_BYTES;
use e2l_ledger::{ChaincodeDefinition, Member};
use e2l_runtime::RuntimeError;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::{Thread, refusal, refusal_status};
use std::sync::Arc;
use tokio::sync::{Semaphore, oneshot};
use tonic::Status;

/// Most queries that run at once. Further ones wait.
const AT_ONCE: usize = 4;

/// Runs each query on a thread of its own, with bounded concurrency.
#[derive(Clone)]
pub struct QueryThreads {
    runner: Arc<QueryRunner>,
    chain: Arc<Chain>,
    permits: Arc<Semaphore>,
}

impl QueryThreads {
    /// Creates the query threads for `chain`.
    pub fn new(runner: Arc<QueryRunner>, chain: Arc<Chain>) -> Self {
        Self {
            runner,
            chain,
            permits: Arc::new(Semaphore::new(AT_ONCE)),
        }
    }

    /// Calls a query function on the snapshot `at`, under the configuration in force after that block. The
    /// caller must verify the returned reads with [`check_reads`](super::check_reads).
    ///
    /// # Errors
    /// The argument is too large, or this peer cannot run the query.
    pub async fn run(
        &self,
        at: Arc<Executed>,
        caller: Member,
        call: QueryCall,
    ) -> Result<(Result<Vec<u8>, QueryError>, Reads), Status> {
        let config = self.chain.anchor.config_at(at.header.height.saturating_add(1));
        let length = call.argument.len();
        if length as u64 > ARGUMENT_MAX_BYTES {
            let message =
                format!("the argument has {length} bytes, at most {ARGUMENT_MAX_BYTES} are accepted");
            return Err(refusal_status(&refusal(Reason::Malformed, message)));
        }
        // The query watches `asked` through a weak reference. So if this future is dropped, the query stops
        // soon after.
        let asked = Arc::new(());
        let wanted = Arc::downgrade(&asked);
        let answer = self.on_thread(move |runner| {
            runner.query_while(wanted, at.view.clone(), &at.header, &config, &caller, &call)
        });
        let answer = answer.await;
        drop(asked);
        answer
    }

    /// Returns a contract's description, or `None` if its `describe` function fails.
    ///
    /// # Errors
    /// No contract of that name is active, or this peer cannot run it.
    pub async fn describe(&self, name: &str) -> Result<Option<e2l_runtime::Description>, Status> {
        let (name, config) = (name.to_owned(), self.chain.config());
        let view = self.chain.newest().view;
        let described =
            self.on_thread(
                move |runner| match runner.admitted(&name, &config, &view)?.describe() {
                    Ok(description) => Ok(Some(description)),
                    Err(RuntimeError::Describe(_)) => Ok(None),
                    Err(error) => Err(QueryError::Execution(error.into())),
                },
            );
        described.await?.map_err(query_status)
    }

    /// Returns the WebAssembly component of a contract definition.
    ///
    /// # Errors
    /// The component is missing, or does not match the definition's digest.
    pub async fn component(&self, definition: ChaincodeDefinition) -> Result<Vec<u8>, Status> {
        let view = self.chain.newest().view;
        let component = self.on_thread(move |runner| runner.component(&definition, &view));
        component
            .await?
            .map_err(|error| query_status(QueryError::Execution(error)))
    }

    async fn on_thread<T: Send + 'static>(
        &self,
        work: impl FnOnce(&QueryRunner) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let stopping = |_| Status::unavailable("this peer is stopping: ask another");
        // Wait for the caller's own thread limit before taking a shared permit, so that a busy caller delays
        // only itself.
        let thread = Thread::for_call().await;
        let permit = self
            .permits
            .clone()
            .acquire_owned()
            .await
            .map_err(|_| stopping(()))?;
        let (sender, receiver) = oneshot::channel();
        let runner = self.runner.clone();
        std::thread::Builder::new()
            .name("query".to_owned())
            .stack_size(e2l_runtime::REQUIRED_STACK_BYTES)
            .spawn(move || {
                // A caller that has hung up needs no answer.
                let _ = sender.send(work(&runner));
                drop((permit, thread));
            })
            .map_err(|error| {
                Status::unavailable(format!("this peer has no thread for the query: {error}"))
            })?;
        receiver.await.map_err(|_| stopping(()))
    }
}

/// Converts a query error to a gRPC status that shows whether the caller, the contract or this peer is at
/// fault.
pub fn query_status(error: QueryError) -> Status {
    match error {
        QueryError::UnknownChaincode(_) => Status::not_found(error.to_string()),
        QueryError::Rejected(_) | QueryError::Failed(_) => Status::invalid_argument(error.to_string()),
        QueryError::Execution(error) => {
            tracing::error!(%error, "a query failed");
            Status::internal(format!("this peer cannot answer: {error}; ask another peer"))
        }
    }
}
