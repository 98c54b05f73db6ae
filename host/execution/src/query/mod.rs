//! Runs contracts' query functions on the state of one height.
//!
//! A [`QueryRunner`] returns each answer together with the [`Reads`] from which it was computed, for the peer
//! to verify.

pub(crate) mod host;

use crate::contracts::cache::{Components, ContractCache};
use crate::contracts::limits::query_limits;
use crate::error::ExecutionError;
use crate::query::host::{QueryHost, Reads};
use crate::state::call_host::label_keys;
use e2l_ledger::{ChaincodeDefinition, Digest, Header, Member, NetworkConfig, StateKey};
use e2l_runtime::{Admitted, CallContext, Outcome, Runtime};
use e2l_store::View;
use parking_lot::Mutex;
use std::sync::{Arc, Weak};

/// Why a query has no answer.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// No contract of that name is active.
    #[error("no chaincode `{0}` is active: `e2l chaincode list` shows those that are")]
    UnknownChaincode(String),
    /// The contract rejected the query.
    #[error("the contract refuses: {0}")]
    Rejected(String),
    /// The contract trapped or exceeded a limit.
    #[error("the contract failed: {0}")]
    Failed(String),
    /// The peer failed.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
}

/// A call of a contract's query function.
#[derive(Debug, Clone)]
pub struct QueryCall {
    /// Name of the contract.
    pub chaincode: String,
    /// Name of the query function.
    pub function: String,
    /// The function's encoded argument.
    pub argument: Vec<u8>,
}

/// Runs queries, from any number of threads. Each thread needs a stack of
/// [`e2l_runtime::REQUIRED_STACK_BYTES`].
pub struct QueryRunner {
    runtime: Arc<Runtime>,
    chaincodes: Mutex<ContractCache>,
}

impl QueryRunner {
    /// Creates a runner that compiles each contract when the contract is first queried.
    /// [`Executor::query_runner`](crate::Executor::query_runner) avoids that wait.
    pub fn new(runtime: Arc<Runtime>, components: Arc<dyn Components>) -> Self {
        Self::of(ContractCache::new(runtime, components))
    }

    pub(crate) fn of(chaincodes: ContractCache) -> Self {
        Self {
            runtime: Arc::clone(&chaincodes.runtime),
            chaincodes: Mutex::new(chaincodes),
        }
    }

    /// Returns the active contract of that name, compiled.
    ///
    /// # Errors
    /// No such contract is active, or its component cannot be loaded or compiled.
    pub fn admitted(
        &self,
        name: &str,
        config: &NetworkConfig,
        view: &View,
    ) -> Result<Arc<Admitted>, QueryError> {
        let state = |key: &StateKey| view.get(key);
        let admitted = self.chaincodes.lock().active(name, config, &state)?;
        admitted.ok_or_else(|| QueryError::UnknownChaincode(name.to_owned()))
    }

    /// Loads a definition's component from the ledger or from the [`Components`].
    ///
    /// # Errors
    /// The component is missing, or does not have the signed digest.
    pub fn component(
        &self,
        definition: &ChaincodeDefinition,
        view: &View,
    ) -> Result<Vec<u8>, ExecutionError> {
        let state = |key: &StateKey| view.get(key);
        self.chaincodes.lock().signed_bytes(definition, &state)
    }

    /// Calls a query function on the state `view`, whose block has `header`.
    ///
    /// The caller must verify the returned [`Reads`] before it trusts the answer, even if the answer is a
    /// rejection.
    pub fn query(
        &self,
        view: Arc<View>,
        header: &Header,
        config: &NetworkConfig,
        caller: &Member,
        call: &QueryCall,
    ) -> (Result<Vec<u8>, QueryError>, Reads) {
        let asked = Arc::new(());
        self.query_while(Arc::downgrade(&asked), view, header, config, caller, call)
    }

    /// Like [`Self::query`], but cancellable: the query ends at its next read once `asked` has no strong
    /// references.
    pub fn query_while(
        &self,
        asked: Weak<()>,
        view: Arc<View>,
        header: &Header,
        config: &NetworkConfig,
        caller: &Member,
        call: &QueryCall,
    ) -> (Result<Vec<u8>, QueryError>, Reads) {
        let reads = Arc::<Mutex<Reads>>::default();
        let host = QueryHost::new(
            Arc::clone(&view),
            &call.chaincode,
            Arc::clone(&reads),
            label_keys(config),
            asked,
        );
        let answer = self.run(host, &view, header, config, caller, call);
        let reads = std::mem::take(&mut *reads.lock());
        (reads.check_size().map_err(QueryError::Failed).and(answer), reads)
    }

    fn run(
        &self,
        host: QueryHost,
        view: &View,
        header: &Header,
        config: &NetworkConfig,
        caller: &Member,
        call: &QueryCall,
    ) -> Result<Vec<u8>, QueryError> {
        let admitted = self.admitted(&call.chaincode, config, view)?;
        let session = self.runtime.session(&admitted, query_limits(&config.limits));
        let mut session = session.map_err(ExecutionError::from)?;
        let context = CallContext {
            transaction_id: Digest::ZERO.0.to_vec(),
            sender: caller.name.clone(),
            actor: caller.actor.clone(),
            role: caller.role.as_str().to_owned(),
            height: header.height,
            block_time_nano: header.time_nano,
        };
        let (outcome, _) = session
            .query(host, &context, &call.function, &call.argument)
            .map_err(ExecutionError::from)?;
        match outcome {
            Outcome::Accepted { output, .. } => Ok(output),
            Outcome::Rejected { message, .. } => Err(QueryError::Rejected(message)),
            Outcome::Failed { kind, detail, .. } => Err(QueryError::Failed(format!("{kind:?}: {detail}"))),
        }
    }
}
