//! An event with its position on the ledger, in the form that all outputs show.

use e2l_ledger::attributes::CONFLICT;
use e2l_ledger::event::{Event, EventError, Facts};
use e2l_ledger::proof::FinalHeader;
use e2l_ledger::{Digest, Limits, LogEntry, Member, Provenance, Role, ValidationCode};
use jiff::Timestamp;
use serde::ser::{Serialize, SerializeStruct, Serializer};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// One event of the ledger. Times are nanoseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventRecord {
    /// Id of the transaction.
    pub tx_id: Digest,
    /// Height of the event's block.
    pub height: u64,
    /// Index of the transaction in its block.
    pub index: u32,
    /// The transaction's result.
    pub validation_code: ValidationCode,
    /// The kind of subject: `container`, `service` or `collector`.
    pub r#type: &'static str,
    /// What happened, such as `start` or `die`.
    pub action: String,
    /// Id of the container or service.
    pub actor_id: String,
    /// The labels and other attributes that the container engine attached.
    pub attributes: BTreeMap<String, String>,
    /// Docker's scope of the event: `local` or `swarm`.
    pub scope: String,
    /// When the event happened, by the container engine's clock.
    pub time_nano: i64,
    /// When the collector received the event.
    pub received_nano: i64,
    /// Time of the event's block.
    pub block_time_nano: i64,
    /// The sending collector, as `ACTOR/NAME`; `None` if the sender has another role.
    pub collector: Option<String>,
    /// The event's sequence number within the collector's incarnation.
    pub sequence: u64,
    /// How the collector learned of the event: `observed`, `inferred` or `gap`.
    pub observed: &'static str,
    /// The result of inspecting the container, if the collector has inspected it. A container's labels can
    /// forge `attributes`, but not these facts.
    pub facts: Option<Facts>,
    /// The attributes that contradict the result of inspecting the container; `None` if there are none.
    pub conflict: Option<String>,
    /// Whether the container is the Swarm task that its labels claim: `confirmed`, `contradicted` or
    /// `unconfirmed`. Readers derive this; it is not stored in the event. `None` if there is no claim, or it
    /// was not checked.
    pub swarm: Option<&'static str>,
    /// The explanation of the verdict in `swarm`.
    pub swarm_why: Option<String>,
    /// Whether the event's time differs from its block's time by more than the limit `collection_window_ms`.
    pub late: bool,
    /// The block's time minus the event's time, in milliseconds.
    pub delay_ms: i64,
    /// CommonName of the sender.
    pub sender: String,
    /// The sender's actor.
    pub actor: String,
    /// `final`, or `sealed` if all voters have endorsed the event's block.
    pub finality: &'static str,
    /// The actors that are known to have endorsed the event's block, or a later block of the same chain.
    pub endorsed_by: Vec<String>,
}

/// Defines [`EVENT_FIELDS`] and the serialisation of [`EventRecord`] from one list, so that they cannot
/// differ.
macro_rules! event_fields {
    ($event:ident: $($name:literal = $value:expr,)*) => {
        /// The field names of a serialised [`EventRecord`], in order. They are also the columns of event
        /// tables.
        pub const EVENT_FIELDS: &[&str] = &[$($name),*];

        impl EventRecord {
            /// Returns the values of [`EVENT_FIELDS`].
            pub fn values(&self) -> [Value; EVENT_FIELDS.len()] {
                let $event = self;
                [$(json!($value)),*]
            }

            /// Returns the event as a line of JSON, without its line ending.
            pub fn to_json(&self) -> String {
                // This cannot fail: every key is text.
                serde_json::to_string(self).unwrap_or_default()
            }
        }

        impl Serialize for EventRecord {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let $event = self;
                let mut object = serializer.serialize_struct("EventRecord", EVENT_FIELDS.len())?;
                $(object.serialize_field($name, &$value)?;)*
                object.end()
            }
        }
    };
}

// JavaScript and `jq` round numbers beyond 2^53, so times are also given as text.
event_fields! { event:
    "tx_id" = event.tx_id,
    "height" = event.height,
    "index" = event.index,
    "validation_code" = event.validation_code,
    "type" = event.r#type,
    "action" = event.action,
    "actor_id" = event.actor_id,
    "attributes" = event.attributes,
    "scope" = event.scope,
    "time" = rfc3339(event.time_nano),
    "time_nano" = event.time_nano,
    "received_nano" = event.received_nano,
    "block_time" = rfc3339(event.block_time_nano),
    "block_time_nano" = event.block_time_nano,
    "collector" = event.collector,
    "sequence" = event.sequence,
    "observed" = event.observed,
    "facts" = event.facts,
    "conflict" = event.conflict,
    "swarm" = event.swarm,
    "swarm_why" = event.swarm_why,
    "late" = event.late,
    "delay_ms" = event.delay_ms,
    "sender" = event.sender,
    "actor" = event.actor,
    "finality" = event.finality,
    "endorsed_by" = event.endorsed_by,
}

/// Formats nanoseconds since the Unix epoch as RFC 3339, in UTC and with nine decimals.
pub fn rfc3339(nano: i64) -> String {
    let moment = Timestamp::from_nanosecond(nano.into()).ok();
    // This cannot fail: every `i64` is a time between the years 1677 and 2262.
    moment.map(|moment| format!("{moment:.9}")).unwrap_or_default()
}

/// Parses the output of [`rfc3339`] into nanoseconds since the Unix epoch; `None` for any other format.
pub fn nano_of(text: &str) -> Option<i64> {
    let moment = text.parse::<Timestamp>().ok()?;
    let nano = i64::try_from(moment.as_nanosecond()).ok()?;
    (rfc3339(nano) == text).then_some(nano)
}

/// The position of an event on the ledger, and its sender.
#[derive(Debug, Clone, Copy)]
pub struct EventOrigin<'a> {
    /// Id of the event's transaction.
    pub transaction: Digest,
    /// The transaction's result.
    pub code: ValidationCode,
    /// Height of the event's block.
    pub height: u64,
    /// Index of the transaction in its block.
    pub index: u32,
    /// Time of the block, in nanoseconds since the Unix epoch.
    pub block_time_nano: i64,
    /// The member who sent the event.
    pub sender: &'a Member,
}

impl<'a> From<&'a Provenance> for EventOrigin<'a> {
    fn from(entry: &'a Provenance) -> Self {
        Self {
            transaction: entry.transaction,
            // Only valid transactions append to logs.
            code: ValidationCode::Valid,
            height: entry.height,
            index: entry.index,
            block_time_nano: entry.block_time_nano,
            sender: &entry.sender,
        }
    }
}

/// The actors that have endorsed a block.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Endorsers {
    /// The actors' names, sorted.
    pub actors: Vec<String>,
    /// Whether all voters have endorsed the block.
    pub sealed: bool,
}

impl From<&FinalHeader> for Endorsers {
    fn from(block: &FinalHeader) -> Self {
        Self {
            actors: block.endorsed_by.clone(),
            sealed: block.is_sealed(),
        }
    }
}

impl EventRecord {
    /// Combines an event with its position on the ledger, its [`lateness`] and its block's endorsers.
    pub fn new(
        event: Event,
        place: &EventOrigin<'_>,
        (late, delay_ms): (bool, i64),
        endorsers: Endorsers,
    ) -> Self {
        let sender = place.sender;
        let from_collector = sender.role == Role::Collector;
        Self {
            tx_id: place.transaction,
            height: place.height,
            index: place.index,
            validation_code: place.code,
            r#type: event.kind.as_str(),
            action: event.action,
            actor_id: event.actor_id,
            conflict: event.attributes.get(CONFLICT).cloned(),
            swarm: None,
            swarm_why: None,
            attributes: event.attributes,
            scope: event.scope,
            time_nano: event.time_nano,
            received_nano: event.received_nano,
            block_time_nano: place.block_time_nano,
            collector: from_collector.then(|| format!("{}/{}", sender.actor, sender.name)),
            sequence: event.sequence,
            observed: event.observation.as_str(),
            facts: event.facts,
            late,
            delay_ms,
            sender: sender.name.clone(),
            actor: sender.actor.clone(),
            finality: if endorsers.sealed { "sealed" } else { "final" },
            endorsed_by: endorsers.actors,
        }
    }

    /// Decodes an entry in a log of the events contract. `limits` are the network's limits at the entry's
    /// height.
    ///
    /// # Errors
    /// The entry is not an event.
    pub fn of_entry(entry: &LogEntry, limits: &Limits, endorsers: Endorsers) -> Result<Self, EventError> {
        let event = Event::decode(&entry.value)?;
        let place = EventOrigin::from(&entry.provenance);
        let lateness = lateness(event.time_nano, place.block_time_nano, limits);
        Ok(Self::new(event, &place, lateness, endorsers))
    }
}

/// Returns whether an event is late, and the delay from event to block in milliseconds. The delay is negative
/// if the container engine's clock was ahead. An event is late if the delay, in either direction, exceeds
/// `limits.collection_window_ms`.
///
/// Both times are nanoseconds since the Unix epoch.
pub fn lateness(time_nano: i64, block_time_nano: i64, limits: &Limits) -> (bool, i64) {
    let delay_ms = block_time_nano.saturating_sub(time_nano) / 1_000_000;
    (delay_ms.unsigned_abs() > limits.collection_window_ms, delay_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_late_beyond_the_window_of_its_block_whichever_clock_is_behind() {
        let limits = Limits {
            collection_window_ms: 10,
            ..Limits::default()
        };
        let of = |time_ms: i64| lateness(time_ms * 1_000_000, 1_000_000_000, &limits);
        assert_eq!(of(990), (false, 10));
        assert_eq!(of(989), (true, 11));
        assert_eq!(of(1010), (false, -10));
        assert_eq!(of(1011), (true, -11));
        assert!(lateness(i64::MIN, i64::MAX, &limits).0);
    }

    #[test]
    fn moments_are_written_with_every_nanosecond() {
        assert_eq!(
            rfc3339(1_797_750_000_000_000_007),
            "2026-12-20T07:00:00.000000007Z"
        );
        assert_eq!(rfc3339(-1), "1969-12-31T23:59:59.999999999Z");
        assert!(rfc3339(i64::MIN).starts_with("1677-") && rfc3339(i64::MAX).starts_with("2262-"));
    }
}
