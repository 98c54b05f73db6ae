//! What a chaincode component says of itself, after the same admission that every peer makes.

use crate::contracts::file::is_built_in;
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use e2l_chaincode_builder::{Described, PackagedFunction};
use e2l_ledger::{COLLECTOR, Digest, Domain, EngineProfile, RECORD};
use e2l_runtime::{
    Description, FunctionDescription, REQUIRED_STACK_BYTES, Runtime, StaticLimits, engine_profile,
};
use e2l_usage::EVENTS_CONTRACT;

/// A component that peers will run.
pub struct Component {
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// Its digest, as the ledger names it.
    pub digest: Digest,
    /// Its name, as it says.
    pub name: String,
    /// Its version, as it says.
    pub version: String,
    /// Its functions, as it says.
    pub functions: Vec<FunctionDescription>,
    /// Whether it exports `prepare`.
    pub prepares: bool,
}

impl Component {
    /// Admits a component that comes from `place`, for messages.
    ///
    /// # Errors
    /// Peers would refuse it.
    pub fn admit(bytes: Vec<u8>, place: &str) -> CliResult<Self> {
        Self::within(&StaticLimits::default(), bytes, place)
    }

    /// Admits a component that is in force. It may be older than some limits.
    ///
    /// # Errors
    /// Peers would not run it.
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

    /// Checks that this contract may be deployed under `name`. Events would be lost if an unrelated contract replaced `eventdb` or `collector`.
    ///
    /// # Errors
    /// The contract's own name differs, and it lacks the function that collectors call.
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

    /// What it says of itself, as a package's manifest has it.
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

/// Runs the contract's own description, on a thread with the stack that contracts may use up. Also returns whether it prepares itself.
fn describe(runtime: &Runtime, bytes: &[u8], limits: &StaticLimits) -> Result<(Description, bool), String> {
    let run = || {
        // A trial compiles twice, and this release's own contracts are known to be harmless.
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

/// The engine of this release, as a network's configuration names it.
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
