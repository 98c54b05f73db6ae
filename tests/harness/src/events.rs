//! Builds events for tests to submit.

use e2l_event::logs::Recording;
use e2l_event::{Event, EventKind, Observation, made_up_id};
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

/// Now, nanoseconds since the Unix epoch.
pub fn now_nano() -> i64 {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .expect("the clock is after 1970");
    i64::try_from(since.as_nanos()).expect("before the year 2262")
}

/// Builds an event that happens now to the container with this name. The container's id is [`made_up_id`] of
/// the name. The sequence number is 0 until a collector assigns one.
pub fn event(container: &str, action: &str) -> Event {
    let now = now_nano();
    let attributes = [("image", "alpine:3.20"), ("name", container)];
    Event {
        kind: EventKind::Container,
        action: action.to_owned(),
        actor_id: made_up_id(container),
        attributes: attributes
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into_iter()
            .collect::<BTreeMap<_, _>>(),
        scope: "local".to_owned(),
        time: now / 1_000_000_000,
        time_nano: now,
        received_nano: now,
        sequence: 0,
        observation: Observation::Observed,
        facts: None,
    }
}

/// Returns the name of the events contract's log that holds a container's history, as recorded by the
/// provider's `collector-1`. `container` is the container's name.
pub fn log_of(container: &str) -> Vec<u8> {
    let history = Recording::Container {
        actor: "provider",
        collector: "collector-1",
        id: &made_up_id(container),
    };
    history.log()
}
