//! Builds the events in which a collector reports on itself.

use e2l_ledger::event::{Event, EventKind, Observation};

/// Builds an event about the collector itself. `collector` is `actor/collector/name`, and `now_nano` is in
/// nanoseconds since the Unix epoch.
pub fn own_event(
    collector: &str,
    action: &str,
    attributes: impl IntoIterator<Item = (impl Into<String>, String)>,
    now_nano: i64,
) -> Event {
    let attributes = attributes.into_iter();
    Event {
        kind: EventKind::Collector,
        action: action.to_owned(),
        actor_id: collector.to_owned(),
        attributes: attributes.map(|(name, value)| (name.into(), value)).collect(),
        scope: "local".to_owned(),
        time: now_nano / 1_000_000_000,
        time_nano: now_nano,
        received_nano: now_nano,
        sequence: 0,
        observation: Observation::Observed,
        facts: None,
    }
}
