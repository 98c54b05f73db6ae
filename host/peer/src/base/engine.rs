//! This program's execution engine, and its comparison with the engine profile that the network requires.

use e2l_execution::ExecutionError;
use e2l_ledger::{Digest, EngineProfile, NetworkConfig};
use e2l_runtime::{Runtime, RuntimeError};
use std::sync::OnceLock;
use tokio::time::Instant;

/// The execution engine with which this program runs contracts.
#[derive(Debug)]
pub struct Engine {
    mine: EngineProfile,
    new_runtime: fn() -> Result<Runtime, RuntimeError>,
    demanded: OnceLock<EngineProfile>,
    replaced_at: OnceLock<Instant>,
}

impl Default for Engine {
    /// Returns the execution engine that is linked into this program.
    fn default() -> Self {
        let mine = e2l_runtime::engine_profile();
        Self::new(EngineProfile {
            engine: mine.engine,
            architecture: mine.architecture,
            configuration: Digest(mine.configuration_digest),
        })
    }
}

impl Engine {
    /// Creates an execution engine that reports the profile `mine`.
    pub fn new(mine: EngineProfile) -> Self {
        Self {
            mine,
            new_runtime: Runtime::new,
            demanded: OnceLock::new(),
            replaced_at: OnceLock::new(),
        }
    }

    /// Replaces the runtime's constructor. The new runtime must behave as the engine profile says.
    pub fn with_runtime(self, new_runtime: fn() -> Result<Runtime, RuntimeError>) -> Self {
        Self { new_runtime, ..self }
    }

    /// Sets up the runtime that executes contracts.
    pub fn runtime(&self) -> Result<Runtime, RuntimeError> {
        (self.new_runtime)()
    }

    /// Returns this program's engine profile.
    pub fn profile(&self) -> &EngineProfile {
        &self.mine
    }

    /// Checks that `config` requires this program's engine profile.
    ///
    /// # Errors
    /// The profiles differ, so this peer might compute other results than the other peers.
    pub fn check(&self, config: &NetworkConfig) -> Result<(), ExecutionError> {
        if config.engine == self.mine {
            return Ok(());
        }
        let expected = self.demanded.get_or_init(|| config.engine.clone());
        Err(ExecutionError::EngineProfile {
            expected: expected.to_string(),
            found: self.mine.to_string(),
        })
    }

    /// Records that this peer has executed the block that introduces `config`.
    pub fn on_config(&self, config: &NetworkConfig) {
        if config.engine != self.mine {
            self.replaced_at.get_or_init(Instant::now);
        }
    }

    /// Returns when this process executed a block that changes the engine profile, if it has.
    pub fn replaced_at(&self) -> Option<Instant> {
        self.replaced_at.get().copied()
    }

    /// Returns the engine profile that the network requires, once [`check`](Self::check) has failed.
    pub fn demanded(&self) -> Option<&EngineProfile> {
        self.demanded.get()
    }
}
