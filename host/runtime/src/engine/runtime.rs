//! The execution engine, which compiles components and opens sessions.

use crate::admission::check;
use crate::admission::error::AdmissionError;
use crate::engine::admitted::Admitted;
use crate::engine::session::Session;
use crate::error::RuntimeError;
use crate::host::state::HostState;
use crate::limits::{CallLimits, StaticLimits};
use crate::profile::config;
use wasmtime::Engine;
use wasmtime::component::Component;

/// Compiles and runs contracts. Cheap to clone; shared by threads.
#[derive(Clone)]
pub struct Runtime {
    engine: Engine,
}

impl Runtime {
    /// Sets up the execution engine with the [engine profile](crate::engine_profile).
    ///
    /// # Errors
    /// This machine cannot run the engine.
    pub fn new() -> Result<Self, RuntimeError> {
        let engine = config().and_then(|config| Engine::new(&config));
        let engine = engine.map_err(|error| RuntimeError::Engine(format!("{error:#}")))?;
        Ok(Self { engine })
    }

    pub(crate) fn of(engine: Engine) -> Self {
        Self { engine }
    }

    /// Checks a component against the limits and compiles it. Compilation takes up to a second for `eventdb`.
    /// The result is kept only in memory (docs/decisions/0004-compiled-code-in-memory.md).
    ///
    /// # Errors
    /// The component is refused, or this machine cannot compile it.
    pub fn admit(&self, component: &[u8], limits: &StaticLimits) -> Result<Admitted, AdmissionError> {
        check(component, limits)?;
        let compiled = Component::from_binary(&self.engine, component);
        let compiled = compiled.map_err(|error| not_compiled(&self.engine, component, &error))?;
        Admitted::new(self.engine.clone(), compiled)
    }

    /// Opens a session for a block's calls to one contract.
    ///
    /// # Errors
    /// The contract cannot be linked.
    pub fn session<S: HostState>(
        &self,
        admitted: &Admitted,
        limits: CallLimits,
    ) -> Result<Session<S>, RuntimeError> {
        Session::new(admitted, limits)
    }
}

/// Decides whether the component or this machine is at fault for a failed compilation. The error's type does
/// not tell, and a wrong decision would fork the ledger.
///
/// So this function compiles once more, without loading the code. Unless it runs out of memory, that
/// compilation does not depend on the system, so it fails in the same way on every machine.
fn not_compiled(engine: &Engine, component: &[u8], error: &wasmtime::Error) -> AdmissionError {
    match engine.precompile_component(component) {
        Err(again) if !again.is::<wasmtime::OutOfMemory>() => AdmissionError::Compile(format!("{again:#}")),
        _ => AdmissionError::Host(format!("{error:#}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_of_the_compiler_itself_is_a_verdict() {
        let engine = Runtime::new().unwrap().engine;
        let error = wasmtime::Error::msg("mmap failed to allocate 0x3bd000 bytes");
        let empty_component = b"\0asm\x0d\0\x01\0";
        assert!(!not_compiled(&engine, empty_component, &error).is_verdict());
        assert!(not_compiled(&engine, b"no component", &error).is_verdict());
    }
}
