//! What a collector has to say about events that are missing.

use e2l_ledger::attributes::REFUSED_AT;
use e2l_ledger::event::{Event, EventError, EventKind, Observation, Subject};
use e2l_ledger::{Member, SenderHead, ValidationCode};
use std::collections::BTreeMap;
use std::ops::Range;

/// Longest piece of a foreign string in a gap, bytes.
const MAX_TEXT: usize = 256;
/// The reason of a gap whose events waited in memory and were all recorded.
const NOTHING_LOST: &str = "disk was full";

/// The time that a gap covers, nanoseconds since the Unix epoch. `None` for other events, and for gaps without both ends.
pub fn time_of(event: &Event) -> Option<Range<i64>> {
    let number = |name: &str| event.attributes.get(name)?.parse().ok();
    (event.observation == Observation::Gap).then_some(number("from")?..number("to")?)
}

/// The time of a gap in which events of any container may be lost.
pub fn unread_time(event: &Event) -> Option<Range<i64>> {
    let is_of_all = matches!(Subject::of(&event.actor_id), Some(Subject::Collector { .. }));
    let loses_events = event.attributes.get("reason")? != NOTHING_LOST;
    time_of(event).filter(|_| is_of_all && loses_events)
}

/// The spool was lost: events between the last batch on the ledger and now may be missing.
pub fn spool_lost(sender: &Member, head: &SenderHead, now_nano: i64) -> Event {
    after_head("spool lost", sender, head, now_nano)
}

/// The ledger has lost the final batches after `head`.
pub fn ledger_lost(sender: &Member, head: &SenderHead, now_nano: i64) -> Event {
    after_head("ledger lost batches", sender, head, now_nano)
}

fn after_head(reason: &str, sender: &Member, head: &SenderHead, now_nano: i64) -> Event {
    let attributes = [
        ("reason", reason.to_owned()),
        ("last.incarnation", head.incarnation.to_string()),
        ("last.sequence", head.sequence.to_string()),
        ("last.digest", head.digest.to_string()),
    ];
    gap(sender.to_string(), attributes.into(), now_nano, now_nano)
}

/// The ledger has batches that this spool never signed: it is an older copy. `recorded` events that it had may be on the ledger
/// already; others, between its last event and now, may be missing. So many were `refused` by the ledger meanwhile.
pub fn older_copy(
    sender: &Member,
    head: &SenderHead,
    (from_nano, to_nano): (i64, i64),
    (recorded, refused): (u64, u64),
) -> Event {
    let attributes = vec![
        ("reason", "spool restored from an older copy".to_owned()),
        ("from", from_nano.to_string()),
        ("to", to_nano.to_string()),
        ("events", recorded.to_string()),
        ("refused", refused.to_string()),
        ("last.incarnation", head.incarnation.to_string()),
        ("last.sequence", head.sequence.to_string()),
        ("last.digest", head.digest.to_string()),
    ];
    gap(sender.to_string(), attributes, to_nano, to_nano)
}

/// An event is larger than the network allows.
pub fn too_large(event: &Event, size: usize) -> Event {
    let attributes = [
        ("reason", "event too large".to_owned()),
        ("event.type", event.kind.to_string()),
        ("event.action", cut(&event.action)),
        ("event.bytes", size.to_string()),
    ];
    // Readers must count the gap where they would have counted the event.
    let refused_at = event
        .attributes
        .get(REFUSED_AT)
        .map(|place| (REFUSED_AT, place.clone()));
    gap(
        cut(&event.actor_id),
        attributes.into_iter().chain(refused_at).collect(),
        event.time_nano,
        event.received_nano,
    )
}

/// An event breaks the form that the contract demands. What has no whole id is said by this collector of itself.
pub fn malformed(collector: &str, event: &Event, why: &EventError) -> Event {
    let attributes = [
        ("reason", "malformed event".to_owned()),
        ("event.type", event.kind.to_string()),
        ("event.action", cut(&event.action)),
        ("event.id", cut(&event.actor_id)),
        ("event.error", cut(&why.to_string())),
    ];
    let about = match Subject::of(&event.actor_id) {
        Some(Subject::Container(id) | Subject::Service(id)) => id,
        Some(Subject::Collector { .. }) | None => collector,
    };
    gap(
        about.to_owned(),
        attributes.into(),
        event.time_nano.max(1),
        event.received_nano.max(1),
    )
}

/// The ledger has an event and did not execute it, for the reason that this validation code and text give.
pub fn refused(event: &Event, code: ValidationCode, why: &str) -> Event {
    let attributes = vec![
        ("reason", "event refused by the ledger".to_owned()),
        ("event.type", event.kind.to_string()),
        ("event.action", cut(&event.action)),
        ("event.code", code.to_string()),
        ("event.why", cut(why)),
    ];
    gap(
        event.actor_id.clone(),
        attributes,
        event.time_nano,
        event.received_nano,
    )
}

/// The ledger did not execute so many events of this collector, and no peer can say which.
pub fn refused_unnamed(sender: &Member, events: u64, now_nano: i64) -> Event {
    let attributes = vec![
        (
            "reason",
            "events refused by the ledger, of which none can be named".to_owned(),
        ),
        ("events", events.to_string()),
    ];
    gap(sender.to_string(), attributes, now_nano, now_nano)
}

/// The spool reached its bound: what the engine emits from now on is not taken.
pub fn spool_full(sender: &Member, from_nano: i64) -> Event {
    let attributes = [
        ("reason", "spool full".to_owned()),
        ("from", from_nano.to_string()),
    ];
    gap(sender.to_string(), attributes.into(), from_nano, from_nano)
}

/// There is room again.
pub fn spool_was_full(sender: &Member, from_nano: i64, to_nano: i64, events: u64) -> Event {
    let attributes = [
        ("reason", "spool was full".to_owned()),
        ("from", from_nano.to_string()),
        ("to", to_nano.to_string()),
        ("events", events.to_string()),
    ];
    gap(sender.to_string(), attributes.into(), to_nano, to_nano)
}

/// So many events were read and not kept, because memory was full of others.
pub fn overrun(collector: &str, (from_nano, to_nano): (i64, i64), events: u64) -> Event {
    let attributes = vec![
        ("reason", "memory was full".to_owned()),
        ("from", from_nano.to_string()),
        ("to", to_nano.to_string()),
        ("events", events.to_string()),
    ];
    gap(collector.to_owned(), attributes, to_nano, to_nano)
}

/// What happened between two moments is not known in full: to one container or service, or to all that the collector of this
/// name watches.
pub fn unproven(id: &str, reason: &str, (from_nano, to_nano): (i64, i64)) -> Event {
    let attributes = vec![
        ("reason", reason.to_owned()),
        ("from", from_nano.to_string()),
        ("to", to_nano.to_string()),
    ];
    let to_nano = to_nano.max(1);
    gap(id.to_owned(), attributes, to_nano, to_nano)
}

/// The disk was full: what was read meanwhile waited in memory. `lost` says that the collector ended before it could be
/// written.
pub fn disk_was_full(sender: &Member, (from_nano, to_nano): (i64, i64), lost: bool) -> Event {
    let reason = if lost {
        "disk was full, and the collector ended"
    } else {
        NOTHING_LOST
    };
    let attributes = vec![
        ("reason", reason.to_owned()),
        ("from", from_nano.to_string()),
        ("to", to_nano.to_string()),
    ];
    gap(sender.to_string(), attributes, to_nano, to_nano)
}

/// Peers will never take what was signed in the incarnation before: events that are not on the ledger were recorded anew, by
/// another component or executable, and some of them are not recorded by it. So many of those that are on the ledger were `refused`.
pub fn recorded_anew(
    sender: &Member,
    incarnation: u64,
    (events, left_out, refused): (u64, u64, u64),
    now_nano: i64,
) -> Event {
    let attributes = vec![
        (
            "reason",
            "recorded anew: what was signed before is not taken any more".to_owned(),
        ),
        ("last.incarnation", incarnation.to_string()),
        ("events", events.to_string()),
        ("left_out", left_out.to_string()),
        ("refused", refused.to_string()),
    ];
    gap(sender.to_string(), attributes, now_nano, now_nano)
}

fn gap(actor_id: String, attributes: Vec<(&str, String)>, time_nano: i64, received_nano: i64) -> Event {
    Event {
        kind: EventKind::Collector,
        action: "gap".to_owned(),
        actor_id,
        attributes: attributes
            .into_iter()
            .map(|(key, value)| (key.to_owned(), value))
            .collect::<BTreeMap<_, _>>(),
        scope: "local".to_owned(),
        time: time_nano / 1_000_000_000,
        time_nano,
        received_nano,
        sequence: 0,
        observation: Observation::Gap,
        facts: None,
    }
}

fn cut(text: &str) -> String {
    let mut end = text.len().min(MAX_TEXT);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text[..end].to_owned()
}
