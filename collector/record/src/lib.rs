//! The JSON argument and result of `record`, the function of the collector component that decides what is
//! recorded of an event.
//!
//! [`argument`] encodes an event, and [`apply`] applies the component's result to that event. A result cannot
//! change an event's subject, its time, or how it was observed.
//!
//! ```
//! use e2l_ledger::event::{Event, EventKind, Observation};
//!
//! let mut event = Event {
//!     kind: EventKind::Container,
//!     action: "exec_create: psql --password hunter2".to_owned(),
//!     actor_id: "db".to_owned(),
//!     attributes: Default::default(),
//!     scope: "local".to_owned(),
//!     time: 0,
//!     time_nano: 0,
//!     received_nano: 0,
//!     sequence: 1,
//!     observation: Observation::Observed,
//!     facts: None,
//! };
//! let result = br#"{"recorded": true, "action": "exec_create: psql", "attributes": {}}"#;
//! assert_eq!(e2l_record::apply(result, &mut event), Ok(true));
//! assert_eq!(event.action, "exec_create: psql");
//! ```

use e2l_ledger::event::labels::RESERVED;
use e2l_ledger::event::{Event, Facts};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The argument of `record`: an event with Docker's field names, and the fields that the collector adds.
#[derive(Serialize)]
struct Input<'a> {
    #[serde(rename = "Type")]
    kind: &'static str,
    #[serde(rename = "Action")]
    action: &'a str,
    #[serde(rename = "Actor")]
    actor: InputActor<'a>,
    scope: &'a str,
    time: i64,
    #[serde(rename = "timeNano")]
    time_nano: i64,
    received_nano: i64,
    observed: &'static str,
    facts: Option<&'a Facts>,
}

#[derive(Serialize)]
struct InputActor<'a> {
    #[serde(rename = "ID")]
    id: &'a str,
    #[serde(rename = "Attributes")]
    attributes: &'a BTreeMap<String, String>,
}

/// Encodes an event as the JSON argument of `record`.
pub fn argument(event: &Event) -> Vec<u8> {
    let input = Input {
        kind: event.kind.as_str(),
        action: &event.action,
        actor: InputActor {
            id: &event.actor_id,
            attributes: &event.attributes,
        },
        scope: &event.scope,
        time: event.time,
        time_nano: event.time_nano,
        received_nano: event.received_nano,
        observed: event.observation.as_str(),
        facts: event.facts.as_ref(),
    };
    // Serializing strings and numbers cannot fail.
    serde_json::to_vec(&input).unwrap_or_default()
}

/// The JSON result of `record`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Answer {
    recorded: bool,
    action: Option<String>,
    attributes: Option<BTreeMap<String, String>>,
}

/// Applies the result of `record` to an event. Returns `false` if the event is not to be recorded.
///
/// The collector's own attributes stay unchanged, and a component cannot add such attributes.
///
/// # Errors
/// The result is malformed, or changes the action's [`verb`]. The event is then unchanged.
pub fn apply(answer: &[u8], event: &mut Event) -> Result<bool, String> {
    let answer: Answer = serde_json::from_slice(answer).map_err(|error| error.to_string())?;
    if !answer.recorded {
        return Ok(false);
    }
    let (Some(action), Some(attributes)) = (answer.action, answer.attributes) else {
        return Err("a result with `recorded: true` needs `action` and `attributes`".to_owned());
    };
    if verb(&action) != verb(&event.action) {
        return Err(format!(
            "it returns the action `{}` for the action `{}`",
            verb(&action),
            verb(&event.action)
        ));
    }
    event.action = action;
    event.attributes.retain(|name, _| name.starts_with(RESERVED));
    let others = attributes
        .into_iter()
        .filter(|(name, _)| !name.starts_with(RESERVED));
    event.attributes.extend(others);
    Ok(true)
}

/// Returns an action without the details after its colon, such as a command line or a health status.
pub fn verb(action: &str) -> &str {
    action.split(':').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::{EventKind, Observation};

    fn event() -> Event {
        let attributes = [("event2ledger.run", "1"), ("image", "a"), ("secret", "b")];
        Event {
            kind: EventKind::Container,
            action: "exec_start: sh".to_owned(),
            actor_id: "c1".to_owned(),
            attributes: attributes
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
            scope: "local".to_owned(),
            time: 1,
            time_nano: 1_000_000_007,
            received_nano: 1_000_000_009,
            sequence: 0,
            observation: Observation::Inferred,
            facts: Some(Facts {
                exit_code: Some(3),
                ..Facts::default()
            }),
        }
    }

    #[test]
    fn a_component_is_given_the_whole_event() {
        let input: serde_json::Value = serde_json::from_slice(&argument(&event())).unwrap();
        assert_eq!(input["Type"], "container");
        assert_eq!(input["Action"], "exec_start: sh");
        assert_eq!(input["Actor"]["ID"], "c1");
        assert_eq!(input["Actor"]["Attributes"]["secret"], "b");
        assert_eq!(
            (&input["timeNano"], &input["observed"]),
            (&1_000_000_007i64.into(), &"inferred".into())
        );
        assert_eq!(input["facts"]["exit_code"], 3);
    }

    #[test]
    fn an_answer_decides_on_action_and_attributes_alone() {
        let answer = br#"{"recorded":true,"action":"exec_start","attributes":{"image":"x","event2ledger.run":"2","event2ledger.new":"3"}}"#;
        let mut found = event();
        assert_eq!(apply(answer, &mut found), Ok(true));
        let mut expected = event();
        expected.action = "exec_start".to_owned();
        expected.attributes.remove("secret");
        expected.attributes.insert("image".to_owned(), "x".to_owned());
        assert_eq!(found, expected);
        assert_eq!(apply(br#"{"recorded":false}"#, &mut found), Ok(false));
    }

    #[test]
    fn who_when_and_how_it_is_known_cannot_be_answered() {
        for answer in [
            r#"{"recorded":true}"#,
            r#"{"recorded":true,"action":"exec_start"}"#,
            r#"{"recorded":true,"action":"die","attributes":{}}"#,
            r#"{"recorded":true,"action":"exec_start","attributes":{},"observed":"observed"}"#,
            r#"{"recorded":true,"action":"exec_start","attributes":{},"timeNano":5}"#,
            r#"{"recorded":true,"action":"exec_start","attributes":{},"Actor":{"ID":"c2"}}"#,
            r#"{"recorded":true,"action":"exec_start","attributes":{},"facts":{}}"#,
            "{}",
            "",
        ] {
            let mut unchanged = event();
            assert!(apply(answer.as_bytes(), &mut unchanged).is_err(), "{answer}");
            assert_eq!(unchanged, event(), "{answer}");
        }
    }
}
