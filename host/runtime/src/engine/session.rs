//! Runs a block's calls to one contract.

use crate::engine::admitted::Admitted;
use crate::error::RuntimeError;
use crate::host::access::Access;
use crate::host::bindings::{Contract, event2ledger::ledger::types};
use crate::host::functions::{ContractFault, HostData, HostFault};
use crate::host::linked::Linked;
use crate::host::outcome::{Failure, Outcome, RejectionKind};
use crate::host::state::{CallContext, HostState};
use crate::limits::CallLimits;
use crate::profile::{FREE_MEMORY_BYTES, FUEL_PER_BYTE, FUEL_PER_REPETITION};
use wasmtime::{Engine, Error, Store, Trap};

/// A running instance with its wasmtime store. `C` is the type of its exports.
struct Instance<S: HostState, C = Contract> {
    store: Store<HostData<S>>,
    contract: C,
    /// Bytes of the instance's memory that are free, or that a call has been charged for.
    paid_memory: usize,
}

/// Runs calls to one contract, one after the other.
///
/// Consecutive calls of one actor share a WebAssembly instance, because creating an instance costs more than
/// a call. Another actor's call gets a fresh instance, and so does the call after a failure. If a call is not
/// accepted in a shared instance, it runs once more in a fresh instance, and the second outcome counts. So
/// memory left by an earlier call never gets a transaction rejected.
///
/// Fuel is charged as follows:
/// - A run that fails costs the whole fuel limit.
/// - Any other run costs the fuel that it has used. It also pays for the instance's memory beyond 2 MiB,
///   unless an earlier call has paid for that memory. This charge does not count towards the limit.
/// - A call that runs twice pays for both runs and for the fresh instance.
pub struct Session<S: HostState> {
    engine: Engine,
    linked: Linked<S>,
    limits: CallLimits,
    live: Option<Instance<S>>,
    /// The actor whose calls have run in the instance `live`.
    actor: String,
}

#[derive(Clone, Copy)]
enum Kind {
    Invoke,
    Query,
}

/// A new instance, or the contract's failure that prevented its instantiation.
type Started<S, C> = Result<Instance<S, C>, (Failure, String)>;

/// What a contract's function returns.
type Answer = Result<Vec<u8>, types::Rejection>;

/// How a contract function ended, before the fuel and output limits are applied.
enum Termination {
    Done(Answer),
    Stopped(Failure, String),
}

impl<S: HostState> Session<S> {
    pub(crate) fn new(admitted: &Admitted, limits: CallLimits) -> Result<Self, RuntimeError> {
        let linked = Linked::new(&admitted.engine, &admitted.component).map_err(RuntimeError::Instantiate)?;
        Ok(Self {
            engine: admitted.engine.clone(),
            linked,
            limits,
            live: None,
            actor: String::new(),
        })
    }

    /// Executes a transaction's call. Returns the outcome, and gives `state` back. `state` has the call's
    /// writes only if the call was accepted.
    ///
    /// # Errors
    /// The engine or the state failed; the session must not be used after that.
    pub fn invoke(
        &mut self,
        state: S,
        context: &CallContext,
        function: &str,
        argument: &[u8],
    ) -> Result<(Outcome, S), RuntimeError> {
        self.call(Kind::Invoke, state, context, function, argument)
    }

    /// Calls a query function. Any write fails it with [`Failure::IllegalAccess`].
    ///
    /// # Errors
    /// As for [`Session::invoke`].
    pub fn query(
        &mut self,
        state: S,
        context: &CallContext,
        function: &str,
        argument: &[u8],
    ) -> Result<(Outcome, S), RuntimeError> {
        self.call(Kind::Query, state, context, function, argument)
    }

    /// Discards the instance, so that the next call sees nothing that earlier calls have left in memory.
    pub fn begin_anew(&mut self) {
        self.live = None;
    }

    /// Runs the contract's migration from version `from`, which is empty if there is no previous version.
    ///
    /// The migration gets this session's limits and an instance of its own, so that no later call sees its
    /// memory. The returned `state` has the migration's writes only if the migration was accepted.
    ///
    /// # Errors
    /// The contract has no migration, see [`Admitted::migrates`]; else as for [`Session::invoke`].
    pub fn migrate(
        &mut self,
        state: S,
        context: &CallContext,
        from: &str,
    ) -> Result<(Outcome, S), RuntimeError> {
        self.migrate_with(Access::Everything, state, context, from)
    }

    /// Like [`Session::migrate`], but forbids appending to logs. Used after a preparation, when there is no
    /// transaction that log entries could belong to.
    ///
    /// # Errors
    /// As for [`Session::migrate`].
    pub fn migrate_keys(
        &mut self,
        state: S,
        context: &CallContext,
        from: &str,
    ) -> Result<(Outcome, S), RuntimeError> {
        self.migrate_with(Access::Keys(String::new()), state, context, from)
    }

    fn migrate_with(
        &mut self,
        access: Access,
        state: S,
        context: &CallContext,
        from: &str,
    ) -> Result<(Outcome, S), RuntimeError> {
        let migrating = self.linked.migrating.as_ref();
        let migrating = migrating.ok_or(RuntimeError::NoMigration)?;
        let ended = match self.instantiate(|store| migrating.instantiate(store))? {
            Ok(mut live) => live.perform(state, (0, access), |store, contract| {
                contract.call_migrate(store, context, from)
            })?,
            Err((kind, detail)) => (failed(kind, detail, &self.limits), state),
        };
        Ok(reset_unless_accepted(ended))
    }

    /// Calls the contract's `prepare` once. `from` is the version that the contract will replace, or empty if
    /// there is none.
    ///
    /// Like [`Session::migrate`], but the call may write only keys that begin with `prefix`, and no logs. The
    /// returned flag says whether the preparation is complete.
    ///
    /// # Errors
    /// The contract prepares nothing, see [`Admitted::prepares`]; else as for [`Session::invoke`].
    pub fn prepare(
        &mut self,
        state: S,
        context: &CallContext,
        from: &str,
        prefix: &str,
    ) -> Result<(Outcome, bool, S), RuntimeError> {
        let preparing = self.linked.preparing.as_ref();
        let preparing = preparing.ok_or(RuntimeError::NoPreparation)?;
        let mut prepared = false;
        let access = Access::Keys(prefix.to_owned());
        let ended = match self.instantiate(|store| preparing.instantiate(store))? {
            Ok(mut live) => live.perform(state, (0, access), |store, contract| {
                let answer = contract.call_prepare(store, context, from)?;
                Ok(answer.map(|done| {
                    prepared = done;
                    Vec::new()
                }))
            })?,
            Err((kind, detail)) => (failed(kind, detail, &self.limits), state),
        };
        let (outcome, state) = reset_unless_accepted(ended);
        let prepared = prepared && matches!(outcome, Outcome::Accepted { .. });
        Ok((outcome, prepared, state))
    }

    pub(crate) fn describe(&mut self) -> Result<types::Description, RuntimeError> {
        let mut live = self
            .instantiate(|store| self.linked.contract.instantiate(store))?
            .map_err(|(_, detail)| RuntimeError::Describe(detail))?;
        // A returned list may reference the same bytes many times, and so be far larger than the contract's
        // memory. So also limit the bytes that are copied to the host.
        live.store.set_hostcall_fuel(self.limits.output_bytes);
        let fuel = live.store.set_fuel(self.limits.fuel);
        fuel.and_then(|()| live.contract.call_describe(&mut live.store))
            .map_err(|error| match failure(&error) {
                Some((_, detail)) => RuntimeError::Describe(detail),
                None => RuntimeError::Describe(error.to_string()),
            })
    }

    fn call(
        &mut self,
        kind: Kind,
        state: S,
        context: &CallContext,
        function: &str,
        argument: &[u8],
    ) -> Result<(Outcome, S), RuntimeError> {
        if self.actor != context.actor {
            self.live = None;
            self.actor.clone_from(&context.actor);
        }
        let is_shared = self.live.is_some();
        let (first, state) = reset_unless_accepted(self.attempt(kind, state, context, function, argument)?);
        if !is_shared || matches!(first, Outcome::Accepted { .. }) {
            return Ok((first, state));
        }
        self.live = None;
        let (second, state) = reset_unless_accepted(self.attempt(kind, state, context, function, argument)?);
        Ok((second.plus_fuel(first.fuel() + FUEL_PER_REPETITION), state))
    }

    /// Runs a call once, in the current instance or else in a fresh one.
    fn attempt(
        &mut self,
        kind: Kind,
        state: S,
        context: &CallContext,
        function: &str,
        argument: &[u8],
    ) -> Result<(Outcome, S), RuntimeError> {
        if self.live.is_none() {
            match self.instantiate(|store| self.linked.contract.instantiate(store))? {
                Ok(live) => self.live = Some(live),
                Err((kind, detail)) => return Ok((failed(kind, detail, &self.limits), state)),
            }
        }
        // Borrow the instance: it is too large to move at every call.
        let Some(live) = &mut self.live else {
            return Err(RuntimeError::Engine("the instance is gone".to_owned()));
        };
        let access = match kind {
            Kind::Invoke => Access::Everything,
            Kind::Query => Access::Nothing,
        };
        let about = (argument.len(), access);
        let (outcome, state) = live.perform(state, about, |store, contract| match kind {
            Kind::Invoke => contract.call_invoke(store, context, function, argument),
            Kind::Query => contract.call_query(store, context, function, argument),
        })?;
        if matches!(outcome, Outcome::Failed { .. }) {
            self.live = None;
        }
        Ok((outcome, state))
    }

    /// Creates a fresh instance. The inner error is the contract's fault, the outer one the host's.
    fn instantiate<C>(
        &self,
        start: impl FnOnce(&mut Store<HostData<S>>) -> wasmtime::Result<C>,
    ) -> Result<Started<S, C>, RuntimeError> {
        let mut store = Store::new(&self.engine, HostData::new(self.limits));
        store.limiter(|data| data);
        let started = store.set_fuel(self.limits.fuel).and_then(|()| start(&mut store));
        match started {
            Ok(contract) => Ok(Ok(Instance {
                store,
                contract,
                paid_memory: FREE_MEMORY_BYTES,
            })),
            Err(error) => match failure(&error) {
                Some(failed) => Ok(Err(failed)),
                None => Err(RuntimeError::Instantiate(format!("{error:#}"))),
            },
        }
    }
}

impl<S: HostState, C> Instance<S, C> {
    /// Runs one call, whose argument has `argument_len` bytes. The call's writes stay in the returned state,
    /// whatever the outcome.
    fn perform(
        &mut self,
        state: S,
        (argument_len, access): (usize, Access),
        call: impl FnOnce(&mut Store<HostData<S>>, &C) -> wasmtime::Result<Answer>,
    ) -> Result<(Outcome, S), RuntimeError> {
        let engine = |error: Error| RuntimeError::Engine(error.to_string());
        let limits = self.store.data().limits;
        // The engine's fuel counter stops at zero. Give one unit more than the limit, to tell a call that
        // exceeds the limit from a call that uses exactly the limit.
        let given = limits.fuel.saturating_add(1);
        // Refuel after instantiation, so that the way memory is initialised does not affect the cost.
        self.store.set_fuel(given).map_err(engine)?;
        self.store.data_mut().begin(state, argument_len, access);
        let ended = ended(call(&mut self.store, &self.contract))?;
        let left = self.store.get_fuel().map_err(engine)?;
        let data = self.store.data_mut();
        let fuel = given.saturating_sub(left).saturating_add(data.host_fuel);
        let Some(state) = data.state.take() else {
            return Err(RuntimeError::Engine("the call's state is gone".to_owned()));
        };
        let new_memory = data.memory.saturating_sub(self.paid_memory);
        self.paid_memory += new_memory;
        let outcome = match apply_limits(ended, fuel, &limits) {
            // Charge no memory for a failed run. After a stack overflow, the size of the memory can differ
            // between builds of the host.
            failed @ Outcome::Failed { .. } => failed,
            ended => ended.plus_fuel(FUEL_PER_BYTE * new_memory as u64),
        };
        Ok((outcome, state))
    }
}

/// Drops the call's writes unless it was accepted.
fn reset_unless_accepted<S: HostState>((outcome, mut state): (Outcome, S)) -> (Outcome, S) {
    if !matches!(outcome, Outcome::Accepted { .. }) {
        state.reset();
    }
    (outcome, state)
}

/// Builds the outcome of a failed run, which is charged the whole fuel limit. The engine's own count is not
/// exact after a trap, and the failure also makes the next call need a new instance.
fn failed(kind: Failure, detail: String, limits: &CallLimits) -> Outcome {
    Outcome::Failed {
        kind,
        fuel: limits.fuel,
        detail,
    }
}

/// Applies the limits on total fuel and output size to a finished call.
fn apply_limits(ended: Termination, fuel: u64, limits: &CallLimits) -> Outcome {
    match ended {
        Termination::Stopped(kind, detail) => failed(kind, detail, limits),
        Termination::Done(_) if fuel > limits.fuel => {
            let detail = "the call and its host calls together used up the call's fuel";
            failed(Failure::OutOfFuel, detail.to_owned(), limits)
        }
        Termination::Done(Ok(output)) if output.len() > limits.output_bytes => {
            let (found, limit) = (output.len(), limits.output_bytes);
            let detail = format!("{found} bytes returned, at most {limit} are allowed");
            failed(Failure::OutputTooLarge, detail, limits)
        }
        Termination::Done(Ok(output)) => Outcome::Accepted { output, fuel },
        Termination::Done(Err(rejection)) => {
            // Make a copy. A truncated string would keep its whole buffer, which can have megabytes.
            let end = rejection.message.floor_char_boundary(limits.output_bytes);
            let message = rejection.message[..end].to_owned();
            let kind = match rejection.kind {
                types::RejectionKind::Refused => RejectionKind::Refused,
                types::RejectionKind::Witness => RejectionKind::Witness,
            };
            Outcome::Rejected { kind, message, fuel }
        }
    }
}

/// Classifies the result of a contract function. Fails if the host, not the contract, is at fault.
fn ended(called: wasmtime::Result<Answer>) -> Result<Termination, RuntimeError> {
    match called {
        Ok(answer) => Ok(Termination::Done(answer)),
        // This machine is short of memory. Other peers are not, so the error must not become the call's
        // result.
        Err(error) if error.is::<wasmtime::OutOfMemory>() => Err(RuntimeError::Engine(error.to_string())),
        Err(error) => match error.downcast::<HostFault>() {
            Ok(HostFault(error)) => Err(RuntimeError::Host(error)),
            Err(error) => match failure(&error) {
                Some((kind, detail)) => Ok(Termination::Stopped(kind, detail)),
                // Any other error is a violation of the canonical ABI, such as a string that is not UTF-8.
                None => Ok(Termination::Stopped(
                    Failure::Trapped,
                    "the contract broke the rules of its interface".to_owned(),
                )),
            },
        },
    }
}

/// Converts a wasmtime error into the contract's failure. `None` if the error is neither a trap nor a
/// [`ContractFault`].
fn failure(error: &Error) -> Option<(Failure, String)> {
    if let Some(stop) = error.downcast_ref::<ContractFault>() {
        return Some((stop.kind, stop.detail.clone()));
    }
    let trap = error.downcast_ref::<Trap>()?;
    let kind = match trap {
        Trap::OutOfFuel => Failure::OutOfFuel,
        Trap::StackOverflow => Failure::StackOverflow,
        _ => Failure::Trapped,
    };
    Some((kind, trap.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_allocation_of_the_engine_is_no_outcome() {
        let error = Error::from(wasmtime::OutOfMemory::new(1 << 20));
        assert!(matches!(ended(Err(error)), Err(RuntimeError::Engine(_))));
    }
}
