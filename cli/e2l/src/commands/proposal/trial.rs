//! Tries out a new events contract (`eventdb`) or collector component (`collector`) on ordinary events,
//! before an actor proposes or approves it.
//!
//! If such a contract fails in production, events become gaps or lose their labels, and no later change
//! brings them back. The trial runs on an empty ledger with default limits, so it finds mistakes, but not
//! malice.

use crate::contracts::component::Component;
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::values::overrides::Override;
use e2l_chaincode_tester::{Contract, TestCall, TestError, TestLedger, TestOutcome, on_deep_stack};
use e2l_ledger::event::labels::{COMPOSE_PROJECT, COMPOSE_SERVICE};
use e2l_ledger::event::logs::{Index, Recording, of_day};
use e2l_ledger::event::{Day, Event, EventKind, Facts, Observation};
use e2l_ledger::{COLLECTOR, Member, RECORD, Role, ValidationCode};
use e2l_usage::EVENTS_CONTRACT;
use std::collections::BTreeSet;
use std::time::Duration;

/// The actions of the trial's container, in order.
const ACTIONS: [&str; 4] = ["create", "start", "die", "destroy"];
/// The name of the trial's collector.
const RECORDER: &str = "collector-1";
/// The trial container's service and project, and the value of each agreed label.
const OWNER: &str = "shop";

/// Checks that a component works as the contract called `name`.
///
/// # Errors
/// It is an unrelated contract, its preparation would delete state, it fails on an event, or the trial's
/// ledger cannot be made.
pub(crate) async fn check(session: &Session, component: &Component, name: &str) -> CliResult<()> {
    component.check_deployed_as(name)?;
    if component.prepares && !session.allows(Override::ReusedVersion) {
        // The session knows only the genesis until it has read the later configurations.
        session.current_config().await?;
        check_unused_version(session, name, &component.version)?;
    }
    if session.allows(Override::UntriedContract) || ![EVENTS_CONTRACT, COLLECTOR].contains(&name) {
        return Ok(());
    }
    let failure = on_deep_stack(|| first_failure(session, component, name))
        .flatten()
        .map_err(|error| {
            CliError::usage(
                format!("the new {name} cannot be tried: {error}"),
                "correct that, or add --allow untried-contract",
            )
        })?;
    let Some((action, why)) = failure else {
        return Ok(());
    };
    Err(CliError::refused(
        format!(
            "the new {name} fails on an ordinary `{action}` event ({}); nothing was approved",
            quoted(why)
        ),
        "correct the contract. If this is intended, or due to the trial's empty ledger, add --allow untried-contract",
    ))
}

/// Returns whether the contract `name` has ever been deployed with this version.
pub(super) fn was_deployed(session: &Session, name: &str, version: &str) -> bool {
    let versions = session.anchor().versions();
    let mut deployed = versions
        .iter()
        .filter_map(|version| version.config.chaincode(name));
    deployed.any(|definition| definition.version == version)
}

/// Refuses a version that was deployed before. A contract's preparation starts by deleting the state keys
/// under its version, even if the preparation later fails. The active contract may still use those keys.
fn check_unused_version(session: &Session, name: &str, version: &str) -> CliResult<()> {
    if !was_deployed(session, name, version) {
        return Ok(());
    }
    Err(CliError::refused(
        format!(
            "version {} of {} has been deployed before, and preparing it again deletes the state keys that begin with {}; nothing was sent",
            quoted(version),
            quoted(name),
            quoted(format!("{version}/"))
        ),
        "if no contract needs those keys, the proposer and each approver add --allow reused-version. Otherwise the contract needs a new version",
    ))
}

/// Runs the trial. Returns the first action on which the component fails, with the reason.
fn first_failure(
    session: &Session,
    component: &Component,
    name: &str,
) -> Result<Option<(&'static str, String)>, TestError> {
    let actor = session.actor();
    let contract = Contract {
        name: name.to_owned(),
        version: component.version.clone(),
        component: component.bytes.clone(),
    };
    let mut ledger = TestLedger::new(contract, &BTreeSet::from([actor.to_owned()]))?;
    let call = |function: &str, argument| TestCall {
        caller: Member {
            actor: actor.to_owned(),
            role: Role::Collector,
            name: RECORDER.to_owned(),
        },
        function: function.to_owned(),
        argument,
    };
    for (sequence, action) in (1..).zip(ACTIONS) {
        let mut event = ordinary_event(action, sequence, ledger.time_nano()?);
        event.attributes.extend(
            session
                .config()
                .labels
                .iter()
                .map(|key| (key.clone(), OWNER.to_owned())),
        );
        let failure = if name == COLLECTOR {
            let outcome = ledger.query(&call(RECORD, e2l_record::argument(&event)))?;
            failure_of(&outcome).or_else(|| loss_by(&outcome.output, event))
        } else {
            let outcomes = ledger.invoke(&[call("createEvent", event.encode())], Duration::from_secs(1))?;
            outcomes
                .iter()
                .find_map(failure_of)
                .or(missing_log(&ledger, actor, &event)?)
        };
        if let Some(why) = failure {
            return Ok(Some((action, why)));
        }
    }
    Ok(None)
}

fn failure_of(outcome: &TestOutcome) -> Option<String> {
    (outcome.code != ValidationCode::Valid)
        .then(|| format!("{}: {}", outcome.code, String::from_utf8_lossy(&outcome.output)))
}

/// Returns an error message if the contract has not written one of the logs in which readers look for this
/// event.
fn missing_log(ledger: &TestLedger, actor: &str, event: &Event) -> Result<Option<String>, TestError> {
    let history = Recording::Container {
        actor,
        collector: RECORDER,
        id: &event.actor_id,
    };
    let day = of_day(actor, Day::of(event.time_nano));
    for log in [
        history.log(),
        day,
        Index::Service(OWNER).log(actor),
        Index::Project(OWNER).log(actor),
    ] {
        if !ledger.has_log(&log)? {
            return Ok(Some(format!(
                "it writes nothing to the log `{}`",
                String::from_utf8_lossy(&log)
            )));
        }
    }
    Ok(None)
}

/// Applies the collector component's `answer` to an event. Returns an error message if the answer drops the
/// event or changes one of its attributes. Bills need all of the trial event's attributes.
fn loss_by(answer: &[u8], mut event: Event) -> Option<String> {
    let needed = event.attributes.clone();
    match e2l_record::apply(answer, &mut event) {
        Err(why) => Some(why),
        Ok(false) => Some("it leaves the event out".to_owned()),
        Ok(true) => needed
            .iter()
            .find(|(key, value)| event.attributes.get(*key) != Some(value))
            .map(|(key, _)| format!("it drops or changes `{key}`")),
    }
}

fn ordinary_event(action: &str, sequence: u64, time_nano: i64) -> Event {
    Event {
        kind: EventKind::Container,
        action: action.to_owned(),
        actor_id: "c".repeat(64),
        attributes: [
            ("name", "web"),
            ("image", "nginx"),
            (COMPOSE_SERVICE, OWNER),
            (COMPOSE_PROJECT, OWNER),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into(),
        scope: "local".to_owned(),
        time: time_nano / 1_000_000_000,
        time_nano,
        received_nano: time_nano,
        sequence,
        observation: Observation::Observed,
        facts: Some(Facts::default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_value_is_a_loss() {
        let event = ordinary_event("start", 1, 1);
        let mut answer =
            serde_json::json!({ "recorded": true, "action": "start", "attributes": event.attributes });
        assert_eq!(loss_by(answer.to_string().as_bytes(), event.clone()), None);
        answer["attributes"]["com.docker.compose.project"] = "redacted".into();
        assert!(loss_by(answer.to_string().as_bytes(), event).is_some());
    }
}
