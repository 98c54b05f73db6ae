//! Compares the histories that several collectors have recorded of one container.

use crate::output::{sanitise, stamp};
use crate::reading::history::History;
use std::collections::BTreeMap;

/// At most this many differing events are listed for each collector.
const NAMED: usize = 3;

/// Counts a history's events by their time (from the container engine) and action.
type EventCounts<'a> = BTreeMap<(i64, &'a str), u32>;

/// Returns one sentence on whether the histories agree, or how they differ.
///
/// Inferred events and gaps have no time from the container engine, so they may appear in only one history.
pub fn compare(histories: &[History]) -> String {
    let counts: Vec<(String, EventCounts<'_>)> = histories
        .iter()
        .map(|history| (history.recorder(), events_of(history)))
        .collect();
    let only = counts.iter().filter_map(|(name, events)| {
        let others = counts.iter().filter(|(other, _)| other != name);
        // A collector that started recording later cannot have the earlier events, so their absence is no
        // difference. But a history that starts with `create` covers the container's whole life.
        let had_begun = |other: &EventCounts<'_>, (time, _): &(i64, &str)| {
            other
                .keys()
                .next()
                .is_some_and(|(first, action)| first <= time || *action == "create")
        };
        let lacks = |(_, other): &(String, EventCounts<'_>), what: &(i64, &str), count: &u32| {
            had_begun(other, what) && other.get(what).is_none_or(|known| known < count)
        };
        let alone = events
            .iter()
            .filter(|&(what, count)| others.clone().any(|other| lacks(other, what, count)));
        let alone: Vec<String> = alone.map(|((time, action), _)| words(*time, action)).collect();
        (!alone.is_empty()).then(|| {
            let more = match alone.len().saturating_sub(NAMED) {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            let named = alone[..alone.len().min(NAMED)].join(", ");
            format!("{name} has {named}{more}, and another has not")
        })
    });
    let only: Vec<String> = only.collect();
    let count = histories.len();
    match only.as_slice() {
        [] if counts.windows(2).all(|pair| pair[0].1 == pair[1].1) => {
            format!("these {count} recordings agree in times and actions")
        }
        [] => format!(
            "these {count} recordings begin at different times: they agree where they overlap, and earlier events lack a witness"
        ),
        _ => format!(
            "these {count} recordings DIFFER, or are of different containers: {}",
            only.join("; ")
        ),
    }
}

fn events_of(history: &History) -> EventCounts<'_> {
    let mut counts = EventCounts::new();
    for event in &history.events {
        // A collector's reports about itself are not events of the container.
        if event.r#type != "collector" {
            *counts
                .entry((event.time_nano, event.action.as_str()))
                .or_default() += 1;
        }
    }
    counts
}

fn words(time_nano: i64, action: &str) -> String {
    format!("`{}` at {} UTC", sanitise(action), stamp(time_nano))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reading::sample_event::sample;
    use e2l_ledger::event::logs::Recording;
    use e2l_ledger::event::made_up_id;
    use e2l_reader::EventRecord;

    fn history(collector: &str, events: &[(&'static str, &str, i64)]) -> History {
        let log = Recording::Container {
            actor: "provider",
            collector,
            id: &made_up_id("web"),
        };
        let record = |(kind, action, time_nano): &(&'static str, &str, i64)| EventRecord {
            r#type: kind,
            action: (*action).to_owned(),
            time_nano: *time_nano,
            ..sample()
        };
        let events = events.iter().map(record);
        History {
            log: log.log(),
            events: events.collect(),
            height: 1,
            time_nano: 1,
            proof: None,
        }
    }

    #[test]
    fn what_two_say_is_compared_and_not_added_up() {
        let start = ("container", "start", 1_000_000_000);
        let die = ("container", "die", 2_000_000_000);
        let gap = ("collector", "gap", 3);
        let one = history("c1", &[start, die, gap]);
        let other = history("c2", &[start, die]);
        assert_eq!(
            compare(&[one, other]),
            "these 2 recordings agree in times and actions"
        );

        let counts = compare(&[history("c1", &[start, die]), history("c2", &[start])]);
        assert!(counts.contains("DIFFER"), "{counts}");
        assert!(
            counts.contains("provider/c1 has `die` at 1970-01-01 00:00:02"),
            "{counts}"
        );
        assert!(!counts.contains("provider/c2 has"), "{counts}");
        let later = compare(&[history("c1", &[start, die]), history("c2", &[die])]);
        assert!(later.contains("earlier events lack a witness"), "{later}");
        let create = ("container", "create", 3_000_000_000);
        let before_its_creation = compare(&[history("c1", &[start, die, create]), history("c2", &[create])]);
        assert!(before_its_creation.contains("DIFFER"), "{before_its_creation}");
        let twice = compare(&[history("c1", &[start, start]), history("c2", &[start])]);
        assert!(twice.contains("provider/c1 has `start`"), "{twice}");
    }
}
