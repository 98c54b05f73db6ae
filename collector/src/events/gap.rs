//! Builds the gap events that a collector records. Readers evaluate only a gap's [kind](GapKind) and times;
//! its reason and details are for people.

use super::own::own_event;
use e2l_ledger::attributes::REFUSED_AT;
use e2l_ledger::event::report::{Gap, GapKind};
use e2l_ledger::event::{Event, EventError, Observation, Subject};
use e2l_ledger::{Member, SenderHead, ValidationCode};

/// Most bytes of an untrusted string that a gap quotes.
const MAX_TEXT: usize = 256;

/// Builds the gap for a lost spool: events between the last batch on the ledger and now may be missing.
pub fn spool_lost(sender: &Member, head: &SenderHead, now_nano: i64) -> Event {
    after_head(sender, &because(GapKind::Reset, "spool lost"), head, now_nano)
}

/// Builds the gap for final batches that a resume has dropped. `head` is the last batch that is still on the
/// ledger.
pub fn ledger_lost(sender: &Member, head: &SenderHead, now_nano: i64) -> Event {
    after_head(
        sender,
        &because(GapKind::Reset, "ledger lost batches"),
        head,
        now_nano,
    )
}

/// Builds the gap for a spool that was restored from an older copy. Events within `time` may be missing.
///
/// `recorded` counts the spool's events that are sent again, and may be on the ledger already. `refused`
/// counts the events that the ledger has refused since the copy was made.
pub fn older_copy(
    sender: &Member,
    head: &SenderHead,
    time: (i64, i64),
    (recorded, refused): (u64, u64),
) -> Event {
    let gap = Gap {
        events: Some(recorded),
        ..during(GapKind::Reset, "spool restored from an older copy", time)
    };
    with(
        after_head(sender, &gap, head, time.1),
        [("refused", refused.to_string())],
    )
}

fn after_head(sender: &Member, gap: &Gap, head: &SenderHead, now_nano: i64) -> Event {
    let details = [
        ("last.incarnation", head.incarnation.to_string()),
        ("last.sequence", head.sequence.to_string()),
        ("last.digest", head.digest.to_string()),
    ];
    with(recorded(&sender.to_string(), gap, now_nano), details)
}

/// Builds the gap that replaces an event of `size` bytes, which is larger than the network allows.
pub fn too_large(event: &Event, size: usize) -> Event {
    let gap = in_place_of(event, cut(&event.actor_id), "event too large");
    // If the ledger has refused the event before, readers order it at the position of that refusal. The gap
    // must take the same position.
    let refused_at = event
        .attributes
        .get(REFUSED_AT)
        .map(|place| (REFUSED_AT, place.clone()));
    with(
        gap,
        [("event.bytes", size.to_string())].into_iter().chain(refused_at),
    )
}

/// Builds the gap that replaces an event which the events contract would reject. If the event's id is
/// invalid, the gap is about this collector.
pub fn malformed(collector: &str, event: &Event, why: &EventError) -> Event {
    let about = match Subject::of(&event.actor_id) {
        Some(Subject::Container(id) | Subject::Service(id)) => id,
        Some(Subject::Collector { .. }) | None => collector,
    };
    let details = [
        ("event.id", cut(&event.actor_id).to_owned()),
        ("event.error", cut(&why.to_string()).to_owned()),
    ];
    with(in_place_of(event, about, "malformed event"), details)
}

/// Builds the gap that replaces an event which the ledger did not execute, with the validation code and its
/// explanation.
pub fn refused(event: &Event, code: ValidationCode, why: &str) -> Event {
    let details = [
        ("event.code", code.to_string()),
        ("event.why", cut(why).to_owned()),
    ];
    with(
        in_place_of(event, &event.actor_id, "event refused by the ledger"),
        details,
    )
}

fn in_place_of(event: &Event, id: &str, reason: &str) -> Event {
    let gap = Gap {
        action: Some(cut(&event.action).to_owned()),
        ..because(GapKind::Rejected, reason)
    };
    let gap = Event {
        received_nano: event.received_nano.max(1),
        ..recorded(id, &gap, event.time_nano)
    };
    with(gap, [("event.type", event.kind.to_string())])
}

/// Builds the gap for a number of events that the ledger did not execute, and that no peer can identify.
pub fn refused_unnamed(sender: &Member, events: u64, now_nano: i64) -> Event {
    let gap = Gap {
        events: Some(events),
        ..because(
            GapKind::Rejected,
            "events refused by the ledger, of which none can be named",
        )
    };
    recorded(&sender.to_string(), &gap, now_nano)
}

/// Builds the gap that says that the spool is full, and that events are dropped starting at `from_nano`.
pub fn spool_full(sender: &Member, from_nano: i64) -> Event {
    let gap = Gap {
        from: Some(from_nano),
        ..because(GapKind::Dropped, "spool full")
    };
    recorded(&sender.to_string(), &gap, from_nano)
}

/// Builds the gap that says that the spool has room again, and how many events were dropped.
pub fn spool_was_full(sender: &Member, from_nano: i64, to_nano: i64, events: u64) -> Event {
    dropped(
        &sender.to_string(),
        "spool was full",
        (from_nano, to_nano),
        events,
    )
}

/// Builds the gap for events that were dropped because the source's queue in memory was full.
pub fn overrun(collector: &str, time: (i64, i64), events: u64) -> Event {
    dropped(collector, "memory was full", time, events)
}

fn dropped(collector: &str, reason: &str, time: (i64, i64), events: u64) -> Event {
    let gap = Gap {
        events: Some(events),
        ..during(GapKind::Dropped, reason, time)
    };
    recorded(collector, &gap, time.1)
}

/// Builds the gap for an interval in which events may not have been read. `id` names one container or
/// service, or a collector for all of its containers.
pub fn unproven(id: &str, reason: &str, time: (i64, i64)) -> Event {
    recorded(id, &during(GapKind::Unread, reason, time), time.1)
}

/// Builds the gap for an interval in which the disk was full and events waited in memory. `lost` means that
/// the collector ended before it could write them.
pub fn disk_was_full(sender: &Member, time: (i64, i64), lost: bool) -> Event {
    let gap = match lost {
        true => during(GapKind::Dropped, "disk was full, and the collector ended", time),
        false => during(GapKind::Delayed, "disk was full", time),
    };
    recorded(&sender.to_string(), &gap, time.1)
}

/// Builds the gap for an `incarnation` whose batches the peers will never accept, and whose events were
/// therefore copied into a new incarnation.
///
/// `events` counts the copied events, and `left_out` those that the new collector component has dropped.
/// `refused` counts the events that are on the ledger but were not executed.
pub fn recorded_anew(
    sender: &Member,
    incarnation: u64,
    (events, left_out, refused): (u64, u64, u64),
    now_nano: i64,
) -> Event {
    let gap = Gap {
        events: Some(events),
        ..because(
            GapKind::Delayed,
            "recorded anew: what was signed before is not taken any more",
        )
    };
    let details = [
        ("last.incarnation", incarnation.to_string()),
        ("left_out", left_out.to_string()),
        ("refused", refused.to_string()),
    ];
    with(recorded(&sender.to_string(), &gap, now_nano), details)
}

fn because(kind: GapKind, reason: &str) -> Gap {
    Gap {
        kind: Some(kind),
        reason: Some(reason.to_owned()),
        ..Gap::default()
    }
}

fn during(kind: GapKind, reason: &str, (from_nano, to_nano): (i64, i64)) -> Gap {
    Gap {
        from: Some(from_nano),
        to: Some(to_nano),
        ..because(kind, reason)
    }
}

fn recorded(id: &str, gap: &Gap, time_nano: i64) -> Event {
    Event {
        observation: Observation::Gap,
        ..own_event(id, Gap::ACTION, gap.attributes(), time_nano.max(1))
    }
}

fn with<'a>(mut gap: Event, details: impl IntoIterator<Item = (&'a str, String)>) -> Event {
    gap.attributes
        .extend(details.into_iter().map(|(name, value)| (name.to_owned(), value)));
    gap
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_TEXT)]
}
