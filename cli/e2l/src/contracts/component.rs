//! Checks a contract's component as peers do, and reads the name, version and functions that it declares.

use crate::contracts::file::is_built_in;
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use e2l_chaincode_builder::{Described, PackagedFunction};
use e2l_ledger::{COLLECTOR, Digest, Domain, EngineProfile, RECORD};
use e2l_runtime::{
    Description, FunctionDescription, REQUIRED_STACK_BYTES, Runtime, StaticLimits, engine_profile,
};
use e2l_usage::EVENTS_CONTRACT;

/// A contract's component that has passed the peers' admission checks.
pub struct Component {
    /// The WebAssembly bytes.
    pub bytes: Vec<u8>,
    /// The digest by which the ledger names the component.
    pub digest: Digest,
    /// The name that the contract declares.
    pub name: String,
    /// The version that the contract declares.
    pub version: String,
    /// The functions that the contract declares.
    pub functions: Vec<FunctionDescription>,
    /// Whether the component exports `prepare`.
    pub prepares: bool,
}

impl Component {
    /// Checks a new component as peers do. `place` names its origin in error messages.
    ///
    /// # Errors
    /// Peers would refuse the component.
    pub fn admit(bytes: Vec<u8>, place: &str) -> CliResult<Self> {
        Self::within(&StaticLimits::default(), bytes, place)
    }

    /// Checks a component that is already active. The limits are looser than for a new one, because the
    /// component may have been accepted before some limits existed.
    ///
    /// # Errors
    /// Peers would not run the component.
    pub fn active(bytes: Vec<u8>) -> CliResult<Self> {
        Self::within(&StaticLimits::of_accepted(), bytes, "the active component")
    }

    fn within(limits: &StaticLimits, bytes: Vec<u8>, place: &str) -> CliResult<Self> {
        let runtime = Runtime::new()
            .map_err(|error| CliError::usage(error, "use a processor and system that wasmtime supports"))?;
        let (description, prepares) = describe(&runtime, &bytes, limits).map_err(|why| {
            CliError::refused(
                format!("{place} is not a contract that peers would run: {why}"),
                "build one with `e2l chaincode build`",
            )
        })?;
        Ok(Self {
            digest: Domain::Chaincode.hash(&bytes),
            bytes,
            name: description.name,
            version: description.version,
            functions: description.functions,
            prepares,
        })
    }

    /// Checks that this contract may be deployed under `name`. Events would be lost if an unrelated contract
    /// replaced `eventdb` or `collector`.
    ///
    /// # Errors
    /// The contract's own name differs from `name`, and the contract lacks the function that collectors call.
    pub fn check_deployed_as(&self, name: &str) -> CliResult<()> {
        let needed = match name {
            EVENTS_CONTRACT => "createEvent",
            COLLECTOR => RECORD,
            _ => return Ok(()),
        };
        if self.name == name || self.functions.iter().any(|function| function.name == needed) {
            return Ok(());
        }
        Err(CliError::refused(
            format!(
                "the contract {} cannot replace {name}: it lacks the function {needed}, which collectors call",
                quoted(&self.name)
            ),
            "propose it under another name",
        ))
    }

    /// Returns the contract's self-description in the form of a package manifest.
    pub fn described(&self) -> Described {
        let functions = self.functions.iter().map(|function| PackagedFunction {
            name: function.name.clone(),
            kind: function.kind.to_string(),
            argument: function.argument.to_string(),
            summary: function.summary.clone(),
        });
        Described {
            name: self.name.clone(),
            version: self.version.clone(),
            functions: functions.collect(),
        }
    }
}

/// Checks and compiles a component, and calls its `describe` function, on a thread with the stack size that
/// contracts need. Also returns whether the component exports `prepare`.
fn describe(runtime: &Runtime, bytes: &[u8], limits: &StaticLimits) -> Result<(Description, bool), String> {
    let run = || {
        // `admit_on_trial` compiles twice. Skip that for this release's own contracts, which are known to be
        // harmless.
        let admitted = match is_built_in(bytes) {
            true => runtime.admit(bytes, limits),
            false => runtime.admit_on_trial(bytes, limits),
        };
        let admitted = admitted.map_err(|error| error.to_string())?;
        let description = admitted.describe().map_err(|error| error.to_string())?;
        Ok((description, admitted.prepares()))
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new()
            .stack_size(REQUIRED_STACK_BYTES)
            .spawn_scoped(scope, run);
        let thread = thread.map_err(|error| format!("cannot start a thread for it: {error}"))?;
        thread
            .join()
            .map_err(|_| "describing itself crashed".to_owned())?
    })
}

/// Returns this release's engine profile, as a network's configuration records it.
pub fn engine() -> EngineProfile {
    let mine = engine_profile();
    EngineProfile {
        engine: mine.engine,
        architecture: mine.architecture,
        configuration: Digest(mine.configuration_digest),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_engine_and_the_format_agree_on_a_components_size() {
        assert_eq!(
            StaticLimits::default().component_bytes,
            e2l_ledger::limits::COMPONENT_MAX_BYTES
        );
    }
}
