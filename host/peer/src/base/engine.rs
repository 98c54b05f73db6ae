//! The engine of this program, and the one that the network demands.

use e2l_execution::ExecutionError;
use e2l_ledger::{Digest, EngineProfile, NetworkConfig};
use e2l_runtime::{Runtime, RuntimeError};
use std::sync::OnceLock;
use tokio::time::Instant;

/// The engine that this program executes contracts with.
#[derive(Debug)]
pub struct Engine {
    mine: EngineProfile,
    new_runtime: fn() -> Result<Runtime, RuntimeError>,
    demanded: OnceLock<EngineProfile>,
    replaced_at: OnceLock<Instant>,
}

impl Default for Engine {
    /// That which is linked here.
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
    /// One with this profile.
    pub fn new(mine: EngineProfile) -> Self {
        Self {
            mine,
            new_runtime: Runtime::new,
            demanded: OnceLock::new(),
            replaced_at: OnceLock::new(),
        }
    }

    /// Replaces the constructor of the runtime. The runtime must compute what the profile says.
    pub fn with_runtime(self, new_runtime: fn() -> Result<Runtime, RuntimeError>) -> Self {
        Self { new_runtime, ..self }
    }

    /// Sets up the runtime that executes contracts.
    pub fn runtime(&self) -> Result<Runtime, RuntimeError> {
        (self.new_runtime)()
    }

    /// Its profile.
    pub fn profile(&self) -> &EngineProfile {
        &self.mine
    }

    /// Checks that it is the one that a configuration demands.
    ///
    /// # Errors
    /// It is another: what this program would compute need not be what the others do.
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

    /// Notes that this peer has executed the block that puts this configuration in force.
    pub fn on_config(&self, config: &NetworkConfig) {
        if config.engine != self.mine {
            self.replaced_at.get_or_init(Instant::now);
        }
    }

    /// When this process executed the block that puts another engine in force.
    pub fn replaced_at(&self) -> Option<Instant> {
        self.replaced_at.get().copied()
    }

    /// The engine that the network demands instead, once [`check`](Self::check) has failed: this program cannot go on.
    pub fn demanded(&self) -> Option<&EngineProfile> {
        self.demanded.get()
    }
}
