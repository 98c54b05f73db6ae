//! Loads, compiles and caches contracts.

use crate::contracts::background::BackgroundCompiler;
use crate::error::ExecutionError;
use e2l_ledger::governance::GovernanceProposal;
use e2l_ledger::{ChaincodeDefinition, Digest, Domain, NetworkConfig, StateKey};
use e2l_runtime::{Admitted, Runtime, StaticLimits};
use e2l_store::StoreError;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

/// The source of the WebAssembly components that the genesis names. Components proposed later are on the
/// ledger.
pub trait Components: Send + Sync {
    /// Returns the component with this digest, or `None` if it is missing. The caller verifies the digest.
    ///
    /// # Errors
    /// The component exists but cannot be read.
    fn component(&self, digest: &Digest) -> std::io::Result<Option<Vec<u8>>>;
}

/// Reads a value of the ledger's state.
pub(crate) type ReadState<'a> = &'a dyn Fn(&StateKey) -> Result<Option<Vec<u8>>, StoreError>;

/// The cache of compiled contracts, by the digest of their component.
pub(crate) struct ContractCache {
    pub(crate) runtime: Arc<Runtime>,
    components: Arc<dyn Components>,
    /// Shared by the executor and its queries. It is never locked while a component is compiled.
    admitted: Arc<Mutex<HashMap<Digest, Arc<Admitted>>>>,
    ahead: BackgroundCompiler,
}

impl ContractCache {
    pub(crate) fn new(runtime: Arc<Runtime>, components: Arc<dyn Components>) -> Self {
        Self {
            ahead: BackgroundCompiler::new(Arc::clone(&runtime)),
            runtime,
            components,
            admitted: Arc::default(),
        }
    }

    /// Returns a handle to the same cache, for another thread.
    pub(crate) fn share(&self) -> Self {
        Self {
            admitted: Arc::clone(&self.admitted),
            ..Self::new(Arc::clone(&self.runtime), Arc::clone(&self.components))
        }
    }

    /// Returns the active contract of that name, compiled; `None` if there is none.
    pub(crate) fn active(
        &mut self,
        name: &str,
        config: &NetworkConfig,
        state: ReadState<'_>,
    ) -> Result<Option<Arc<Admitted>>, ExecutionError> {
        let Some(definition) = config.chaincode(name) else {
            return Ok(None);
        };
        self.of(definition, state).map(Some)
    }

    /// Returns the compiled contract of an active or approved definition, and compiles it if necessary.
    pub(crate) fn of(
        &mut self,
        definition: &ChaincodeDefinition,
        state: ReadState<'_>,
    ) -> Result<Arc<Admitted>, ExecutionError> {
        let ChaincodeDefinition { name, digest, .. } = definition;
        if let Some(admitted) = self.admitted.lock().get(digest) {
            return Ok(admitted.clone());
        }
        let compiled = match self.ahead.take(digest) {
            Some(compiled) => compiled,
            None => {
                let bytes = self.signed_bytes(definition, state)?;
                self.runtime.admit(&bytes, &StaticLimits::of_accepted())
            }
        };
        let admitted = compiled.map_err(|source| ExecutionError::Admission {
            name: name.clone(),
            source,
        })?;
        let admitted = Arc::new(admitted);
        self.admitted.lock().insert(*digest, admitted.clone());
        Ok(admitted)
    }

    /// Loads a definition's component, and verifies that it has the digest that the actors signed.
    pub(crate) fn signed_bytes(
        &self,
        definition: &ChaincodeDefinition,
        state: ReadState<'_>,
    ) -> Result<Vec<u8>, ExecutionError> {
        let ChaincodeDefinition { name, digest, .. } = definition;
        let bytes = self.bytes(name, digest, state)?;
        let found = Domain::Chaincode.hash(&bytes);
        if found == *digest {
            return Ok(bytes);
        }
        Err(ExecutionError::WrongComponent {
            name: name.clone(),
            digest: *digest,
            found,
        })
    }

    fn bytes(&self, name: &str, digest: &Digest, state: ReadState<'_>) -> Result<Vec<u8>, ExecutionError> {
        if let Some(bytes) = state(&StateKey::component(digest))? {
            return Ok(bytes);
        }
        let missing = || ExecutionError::MissingComponent {
            name: name.to_owned(),
            digest: *digest,
        };
        let bytes = self.components.component(digest).map_err(|error| {
            tracing::error!(%digest, %error, "cannot read a chaincode component");
            missing()
        })?;
        bytes.ok_or_else(missing)
    }

    /// Starts compiling, in the background, a component that has passed the static checks.
    pub(crate) fn compile_ahead(&mut self, digest: Digest, bytes: Vec<u8>) {
        if !self.admitted.lock().contains_key(&digest) {
            self.ahead.begin(digest, bytes);
        }
    }

    /// Frees the components that were compiled in the background for a proposal that will not come into
    /// force.
    pub(crate) fn forget_proposed(&mut self, proposal: &GovernanceProposal) {
        for definition in proposal.definitions() {
            self.ahead.forget(&definition.digest);
        }
    }

    /// Evicts all inactive contracts once the cache holds more than 16.
    pub(crate) fn retain(&mut self, config: &NetworkConfig) {
        const KEPT: usize = 16;
        let mut admitted = self.admitted.lock();
        if admitted.len() > KEPT {
            admitted.retain(|digest, _| config.chaincodes.iter().any(|known| known.digest == *digest));
        }
    }
}
