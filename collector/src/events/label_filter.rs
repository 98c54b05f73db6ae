//! Applies the network's list of recorded labels and the event size limit to an event before it is spooled.

use super::gap;
use super::inheritance::retain_doubtful;
use super::labels::{Rank, count_left_out, rank, want};
use e2l_ledger::attributes::LABELS_FROM;
use e2l_ledger::event::labels::{is_agreed, is_always_recorded};
use e2l_ledger::event::{Event, EventKind};
use e2l_ledger::proof::Anchor;
use std::collections::BTreeSet;

/// A label that matches only an agreed prefix, not an exact key, is dropped once the event has this many
/// attributes. Each attribute costs the contract a write.
const MOST_RECORDED: usize = 48;
/// Bytes of an event that are kept free for its ids, times and facts, and for attributes that the collector
/// adds later.
const RESERVE: usize = 1536;
/// Bytes of the two length prefixes in an attribute's encoding.
const LENGTH_PREFIXES: usize = 8;

/// Filters labels by the list that the actors have agreed on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LabelFilter {
    agreed: BTreeSet<String>,
    /// The block height at which this list came into force; 0 for the list in the genesis.
    pub from: u64,
}

impl LabelFilter {
    /// Adopts the list of the newest configuration. Returns whether the list has changed.
    pub fn follow(&mut self, anchor: &Anchor) -> bool {
        if self.agreed == *anchor.newest().labels {
            return false;
        }
        let versions = anchor.versions();
        let same = versions
            .chunk_by(|one, next| one.config.labels == next.config.labels)
            .next_back();
        if let Some(first) = same.and_then(<[_]>::first) {
            (self.agreed, self.from) = ((*first.config.labels).clone(), first.from);
        }
        want(self.agreed.iter().cloned());
        true
    }

    /// Drops the labels of a container's event that are not to be recorded. If the event would exceed
    /// `event_bytes`, also drops those of the lowest priority.
    pub fn apply(&self, event: &mut Event, event_bytes: usize) {
        if event.kind != EventKind::Container {
            return;
        }
        let mut all = Vec::from_iter(std::mem::take(&mut event.attributes));
        let (count, mut room) = (all.len(), event_bytes.saturating_sub(RESERVE));
        all.retain(|(name, _)| is_always_recorded(name) || is_agreed(&self.agreed, name));
        all.sort_by_cached_key(|(name, value)| (rank(name, &self.agreed), value.len()));
        for (name, value) in all {
            let size = LENGTH_PREFIXES + name.len() + value.len();
            let is_surplus =
                event.attributes.len() >= MOST_RECORDED && rank(&name, &self.agreed) == Rank::Other;
            if size <= room && !is_surplus {
                room -= size;
                event.attributes.insert(name, value);
            }
        }
        retain_doubtful(&mut event.attributes, |kept, name| kept.contains_key(name));
        let left_out = count - event.attributes.len();
        count_left_out(&mut event.attributes, left_out as u64);
    }

    /// Adds an attribute to a container's event that identifies the current list of labels, by the height at
    /// which the list came into force.
    pub fn mark(&self, event: &mut Event) {
        if self.from > 0 && event.kind == EventKind::Container {
            event
                .attributes
                .insert(LABELS_FROM.to_owned(), self.from.to_string());
        }
    }

    /// Makes an event fit into `event_bytes` by dropping labels. If it is still too large, it is replaced by
    /// a gap.
    pub fn fit(&self, event: &mut Event, event_bytes: usize) {
        if event.encoded_len() > event_bytes {
            self.apply(event, event_bytes);
        }
        let size = event.encoded_len();
        if size > event_bytes {
            tracing::error!(
                alarm = true, size, limit = event_bytes, action = %event.action, id = %event.actor_id,
                "an event is larger than the network's limits: a gap is recorded in its place"
            );
            *event = gap::too_large(event, size);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::labels::{Labels, bound};
    use crate::events::own_event;
    use e2l_ledger::attributes::LABELS_LEFT_OUT;
    use e2l_ledger::event::labels::{COMPOSE_PROJECT, MAX_VALUE};

    fn labels(pairs: &[(&str, &str)]) -> Labels {
        pairs
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect()
    }

    fn recorded(agreed: &[&str], mut attributes: Labels, event_bytes: usize) -> Event {
        let filter = LabelFilter {
            agreed: agreed.iter().map(|entry| (*entry).to_owned()).collect(),
            from: 0,
        };
        want(filter.agreed.clone());
        let dropped = bound(&mut attributes);
        count_left_out(&mut attributes, dropped);
        let mut event = Event {
            kind: EventKind::Container,
            ..own_event(&"c".repeat(64), "start", attributes, 1)
        };
        filter.apply(&mut event, event_bytes);
        event
    }

    #[test]
    fn only_agreed_labels_and_those_of_orchestrators_are_recorded() {
        let kept = [
            ("name", "web"),
            (COMPOSE_PROJECT, "shop"),
            ("customer", "acme"),
            ("com.example.team", "a"),
        ];
        let secret = [
            ("traefik.http.middlewares.auth.basicauth.users", "a:$apr1$x"),
            ("event2ledger.oom", "forged"),
        ];
        let event = recorded(
            &["customer", "com.example.*"],
            labels(&[&kept[..], &secret].concat()),
            1 << 18,
        );
        assert_eq!(
            event.attributes,
            labels(&[&kept[..], &[(LABELS_LEFT_OUT, "2")]].concat())
        );
    }

    #[test]
    fn no_flood_of_labels_crowds_out_those_that_bills_need() {
        let mut flood = Labels::from_iter((0..5000).map(|number| (format!("a.{number}"), "é".repeat(400))));
        flood.extend(labels(&[
            ("name", &"n".repeat(9000)),
            (COMPOSE_PROJECT, "shop"),
            ("zone", "eu"),
        ]));
        for event_bytes in [4096, 1 << 18] {
            let event = recorded(&["a.*", "zone"], flood.clone(), event_bytes);
            assert!(event.encoded_len() <= event_bytes && event.attributes.len() <= MOST_RECORDED + 1);
            assert!(event.attributes.values().all(|value| value.len() <= MAX_VALUE));
            assert_eq!(
                (&*event.attributes[COMPOSE_PROJECT], &*event.attributes["zone"]),
                ("shop", "eu")
            );
            let left_out: usize = event.attributes[LABELS_LEFT_OUT].parse().unwrap();
            assert_eq!(left_out + event.attributes.len() - 1, flood.len());
        }
    }
}
