//! Tests a new configuration before it comes into force. In such a *trial*, each contract is called under the
//! new limits with the largest event that a collector may send.
//!
//! A configuration in which contracts run out of fuel, memory or writes would keep every event off the
//! ledger. A call's cost is deterministic, so all peers reach the same result.

use crate::block::run::{Approved, BlockRun, context};
use crate::contracts::limits::call_limits;
use crate::error::ExecutionError;
use crate::governance::refuse;
use crate::state::call_host::{CallHost, label_keys};
use crate::state::overlay::SharedArgument;
use e2l_ledger::event::labels::{STACK, SWARM_SERVICE};
use e2l_ledger::event::logs::MAX_INDEXED;
use e2l_ledger::event::{Event, EventKind, Observation};
use e2l_ledger::limits::ARGUMENT_MAX_BYTES;
use e2l_ledger::{
    ChaincodeDefinition, Digest, InForce, Member, NetworkConfig, Provenance, Refused, Role, ValidationCode,
};
use e2l_runtime::{CallLimits, Failure, Outcome};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The contract function that collectors call.
const FUNCTION: &str = "createEvent";
/// The event actions with which each contract is tested. A contract may do more work for some actions, as
/// `eventdb-v2` does.
const ACTIONS: [&str; 3] = ["create", "start", "die"];
/// Attributes by which the events contract indexes a container, besides the labels in the configuration.
const INDEXED: [&str; 4] = ["name", "image", SWARM_SERVICE, STACK];
/// Bytes of the two length prefixes of an attribute's name and value.
const LENGTH_PREFIXES: usize = 8;

/// How much of the limits on fuel and written bytes a test call must leave unused. A margin is needed because
/// a real event can cost up to a quarter more than the test event of the same length.
#[derive(Clone, Copy)]
enum Margin {
    None,
    Quarter,
}

impl Margin {
    fn within(self, limits: CallLimits) -> CallLimits {
        match self {
            Self::None => limits,
            Self::Quarter => CallLimits {
                fuel: limits.fuel - limits.fuel / 4,
                write_bytes: limits.write_bytes - limits.write_bytes / 4,
                ..limits
            },
        }
    }

    /// Returns the refusal text for a contract that exceeded a limit in a trial with this margin.
    fn reason(self, name: &str, ExceededLimit { limit, detail }: ExceededLimit) -> String {
        match self {
            Self::None => format!(
                "chaincode `{name}` could not take the largest event that a collector may send: {limit} is too low ({detail})"
            ),
            Self::Quarter => format!(
                "chaincode `{name}` needs more than three quarters of {limit} for the largest event. It must leave a quarter unused"
            ),
        }
    }
}

/// A limit that a trial call exceeded.
struct ExceededLimit {
    /// The limit's name, for the refusal text.
    limit: &'static str,
    /// How the call has failed.
    detail: String,
}

/// A contract to test, with the margin that it must stay below the limits.
pub(crate) struct Trial<'a> {
    definition: &'a ChaincodeDefinition,
    margin: Margin,
}

/// The trials that a change of the configuration requires.
#[derive(Default)]
pub(crate) struct Trials<'a> {
    /// Contracts that can be tested on the present state.
    pub before_migrations: Vec<Trial<'a>>,
    /// New contracts that have a migration. They are tested after it, because they may not understand the old
    /// state.
    pub after_migrations: Vec<Trial<'a>>,
}

impl BlockRun<'_> {
    /// Decides which contracts of `next` to test, and with which margin.
    ///
    /// A contract needs only the margin that its predecessor keeps under `before`. If the predecessor already
    /// exceeds a limit, the contract is not tested, so that a limit that is too low cannot block every
    /// change.
    pub(crate) fn plan_trials<'a>(
        &mut self,
        approved: &Approved,
        before: &InForce,
        next: &'a InForce,
    ) -> Result<Trials<'a>, ExecutionError> {
        let mut trials = Trials::default();
        if before.limits == next.limits
            && before.chaincodes == next.chaincodes
            && before.labels == next.labels
        {
            return Ok(trials);
        }
        for definition in &next.chaincodes {
            let known = before.chaincode(&definition.name);
            let margin = match known {
                Some(known) => self.margin_of(approved, known, before)?,
                None => Some(Margin::Quarter),
            };
            let trial = margin.map(|margin| Trial { definition, margin });
            match known != Some(definition) && self.component_of(definition)?.migrates() {
                true => trials.after_migrations.extend(trial),
                false => trials.before_migrations.extend(trial),
            }
        }
        Ok(trials)
    }

    /// Returns the widest margin that a contract keeps under a configuration. `None` if the contract exceeds
    /// a limit even without a margin.
    fn margin_of(
        &mut self,
        approved: &Approved,
        definition: &ChaincodeDefinition,
        config: &InForce,
    ) -> Result<Option<Margin>, ExecutionError> {
        for margin in [Margin::Quarter, Margin::None] {
            if self
                .exceeded_limit(approved, definition, config, margin)?
                .is_none()
            {
                return Ok(Some(margin));
            }
        }
        Ok(None)
    }

    /// Tests contracts under the configuration `next`. Refuses the configuration if a contract exceeds a
    /// limit.
    pub(crate) fn try_contracts(
        &mut self,
        approved: &Approved,
        trials: &[Trial<'_>],
        next: &InForce,
    ) -> Result<Result<(), Refused>, ExecutionError> {
        for &Trial { definition, margin } in trials {
            let Some(exceeded) = self.exceeded_limit(approved, definition, next, margin)? else {
                continue;
            };
            let reason = match self.exceeded_limit(approved, definition, next, Margin::None)? {
                Some(exceeded) => Margin::None.reason(&definition.name, exceeded),
                None => margin.reason(&definition.name, exceeded),
            };
            return Ok(Err(refuse(ValidationCode::BadConfiguration, reason)));
        }
        Ok(Ok(()))
    }

    /// Tries a contract with each action, and returns the first limit that it exceeds. Nothing is written.
    fn exceeded_limit(
        &mut self,
        approved: &Approved,
        definition: &ChaincodeDefinition,
        config: &InForce,
        margin: Margin,
    ) -> Result<Option<ExceededLimit>, ExecutionError> {
        let caller = collector_of(&approved.caller);
        let limits = margin.within(call_limits(&config.limits));
        for action in ACTIONS {
            let event = largest_event(config, &caller, action);
            if let Some(exceeded) = self.try_event(definition, (config, limits), &caller, &event)? {
                return Ok(Some(exceeded));
            }
        }
        Ok(None)
    }

    /// Calls a contract with one event, and drops its writes. Returns the limit that was too low, if any.
    fn try_event(
        &mut self,
        definition: &ChaincodeDefinition,
        (config, limits): (&InForce, CallLimits),
        caller: &Provenance,
        event: &Event,
    ) -> Result<Option<ExceededLimit>, ExecutionError> {
        let admitted = self.component_of(definition)?;
        let mut session = self.chaincodes.runtime.session(&admitted, limits)?;
        let Some(mut overlay) = self.overlay.take() else {
            return Ok(None);
        };
        overlay.set_savepoint();
        let labels = std::mem::replace(&mut overlay.label_keys, label_keys(config));
        let name: Arc<str> = definition.name.as_str().into();
        // The trial's log entries are dropped, so their content does not matter.
        let whole = (SharedArgument::none(), Digest::ZERO);
        let host = CallHost::new(overlay, name, caller.clone(), whole);
        let (outcome, host) = session.invoke(host, &context(caller), FUNCTION, &event.encode())?;
        let mut overlay = host.into_overlay();
        overlay.roll_back();
        overlay.label_keys = labels;
        self.overlay = Some(overlay);
        Ok(exceeded(outcome))
    }
}

/// Returns the limit that made a call fail, if one did.
fn exceeded(outcome: Outcome) -> Option<ExceededLimit> {
    let Outcome::Failed { kind, detail, .. } = outcome else {
        return None;
    };
    let limit = match kind {
        Failure::OutOfFuel => "`fuel_per_call`",
        Failure::OutOfMemory => "the bound on a call's memory",
        Failure::OutputTooLarge => "the bound on a call's output",
        Failure::WriteLimit => "the bound on a call's writes",
        // These failures are not caused by a configured limit: the contract has a bug, or does not know the
        // function.
        Failure::Trapped | Failure::StackOverflow | Failure::IllegalAccess => return None,
    };
    Some(ExceededLimit { limit, detail })
}

/// Returns the sender of the test event: an invented collector of the actor that gave the deciding approval,
/// with the longest possible name.
///
/// The name starts with a hyphen, which no certificate's name can. So the actor cannot record the test
/// container in advance, which would make the test call cheaper.
fn collector_of(caller: &Provenance) -> Provenance {
    let sender = Member {
        actor: caller.sender.actor.clone(),
        role: Role::Collector,
        name: format!("-{}", "z".repeat(62)),
    };
    Provenance {
        sender: Arc::new(sender),
        ..caller.clone()
    }
}

/// Builds the most expensive event: the first event of a new container, with every indexed attribute. Further
/// attributes pad the event to the size limit.
fn largest_event(config: &NetworkConfig, caller: &Provenance, action: &str) -> Event {
    let filed = INDEXED
        .into_iter()
        .chain(config.labels.iter().map(String::as_str));
    let filed = filed.map(|name| (name.to_owned(), "x".repeat(MAX_INDEXED)));
    let mut event = Event {
        kind: EventKind::Container,
        action: action.to_owned(),
        // The trial's collector has recorded nothing, so any id is new.
        actor_id: caller.transaction.to_string(),
        attributes: BTreeMap::new(),
        scope: "local".to_owned(),
        time: caller.block_time_nano / 1_000_000_000,
        time_nano: caller.block_time_nano,
        received_nano: caller.block_time_nano,
        sequence: 1,
        observation: Observation::Observed,
        facts: None,
    };
    let mut room = (ARGUMENT_MAX_BYTES as usize).saturating_sub(event.encode().len());
    let others = (0u32..).map(|number| (format!("{number:05x}"), String::new()));
    for (name, value) in filed.chain(others) {
        let bytes = LENGTH_PREFIXES + name.len() + value.len();
        if bytes > room {
            break;
        }
        room -= bytes;
        event.attributes.insert(name, value);
    }
    event
}
