//! Summarises recorded gaps. A command that reports an event as absent must also mention the gaps, because
//! the event may have been missed in one.

use crate::output::{short_id, stamp};
use e2l_ledger::event::Subject;
use e2l_ledger::event::report::Gap;
use e2l_reader::EventRecord;
use e2l_usage::GAPS_OF_ACTOR;
use std::collections::BTreeMap;

/// If there are at most this many gaps, the summary names all of them. Otherwise it names only the newest gap
/// of each actor, so that no actor's gaps hide another's.
const NAMED: usize = 3;
/// A hint that names the command which lists all gaps.
const ALL: &str = "`e2l events --type collector --action gap` lists them";

/// An event's position on the ledger: its height, and its index in the block.
type Position = (u64, u32);

/// A summary of the gaps among the events that were read.
#[derive(Debug, Default)]
pub struct Gaps {
    /// The number of gaps of each actor.
    counts: BTreeMap<String, usize>,
    /// The newest gaps of each actor, in words.
    newest: BTreeMap<String, BTreeMap<Position, String>>,
}

impl Gaps {
    /// Adds an event to the summary, if it is a gap.
    pub fn note(&mut self, event: &EventRecord) {
        let place = (event.height, event.index);
        if event.observed != "gap" {
            return;
        }
        let newest = self.newest.entry(event.actor.clone()).or_default();
        if newest.insert(place, words(event)).is_none() {
            *self.counts.entry(event.actor.clone()).or_default() += 1;
        }
        if newest.len() > NAMED {
            newest.pop_first();
        }
    }

    /// Describes the gaps in one sentence. Returns `None` if there are none.
    pub fn sentence(&self) -> Option<String> {
        let count: usize = self.counts.values().sum();
        // Some reads keep at most `GAPS_OF_ACTOR` gaps per actor, so the true count may be higher.
        let is_cut = self.counts.values().any(|count| *count >= GAPS_OF_ACTOR);
        let at_least = if is_cut { "at least " } else { "" };
        let of_each = if count > NAMED { 1 } else { NAMED };
        let newest = self.newest.values();
        let named: BTreeMap<&Position, &str> = newest
            .flat_map(|gaps| gaps.iter().rev().take(of_each))
            .map(|(place, words)| (place, words.as_str()))
            .collect();
        let named = named.into_values().rev().collect::<Vec<_>>().join("; ");
        match count {
            0 => None,
            1 => Some(format!("events may be missing, for there is a gap: {named}")),
            _ if count <= NAMED => Some(format!(
                "events may be missing, for there are {count} gaps: {named}"
            )),
            _ => Some(format!(
                "events may be missing, for there are {at_least}{count} gaps, the newest of each actor: {named}; {ALL}"
            )),
        }
    }
}

fn words(event: &EventRecord) -> String {
    let gap = Gap::from_attributes(&event.attributes);
    let when = match (gap.from, gap.to) {
        (Some(from), Some(to)) => format!("from {} to {} UTC", stamp(from), stamp(to)),
        _ => format!("at {} UTC", stamp(event.time_nano)),
    };
    let reason = crate::output::sanitise(gap.reason.as_deref().unwrap_or(gap.kind().as_str()));
    let who = event.collector.as_deref().unwrap_or(&event.sender);
    // A gap that affects all of a collector's containers has the collector's own id as its subject.
    let whom = match Subject::of(&event.actor_id) {
        Some(Subject::Collector { .. }) => String::new(),
        _ => format!(" about {}", short_id(&event.actor_id)),
    };
    format!("{who}{whom} {when}, {reason}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reading::sample_event::sample;
    use e2l_ledger::event::made_up_id;

    fn event(height: u64, observed: &'static str, actor_id: &str) -> EventRecord {
        let attributes = [("reason", "the engine was restarted"), ("from", "1"), ("to", "2")];
        EventRecord {
            height,
            r#type: "collector",
            action: "gap".to_owned(),
            actor_id: actor_id.to_owned(),
            attributes: attributes
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
            observed,
            ..sample()
        }
    }

    #[test]
    fn each_gap_counts_once_and_the_newest_are_named() {
        let mut gaps = Gaps::default();
        let container = made_up_id("web");
        gaps.note(&event(1, "observed", &container));
        assert_eq!(gaps.sentence(), None);
        gaps.note(&event(2, "gap", "provider/collector/collector-1"));
        gaps.note(&event(2, "gap", "provider/collector/collector-1"));
        let one = gaps.sentence().unwrap();
        assert!(
            one.contains("there is a gap: provider/collector-1 from 1970-01-01"),
            "{one}"
        );
        assert!(one.ends_with("the engine was restarted"), "{one}");
        // However many gaps one actor claims, those of others are named.
        let of_another = EventRecord {
            actor: "developer".to_owned(),
            ..event(3, "gap", &container)
        };
        gaps.note(&of_another);
        (4..9).for_each(|height| gaps.note(&event(height, "gap", &container)));
        let many = gaps.sentence().unwrap();
        assert!(many.contains("7 gaps") && many.contains(ALL), "{many}");
        assert_eq!(many.matches("about 776562000000").count(), 2, "{many}");
    }
}
