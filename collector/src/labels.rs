//! Which of a container's labels are recorded. Every actor reads the ledger and nothing can be erased, so only those are recorded that
//! say where a container belongs, and those that the actors have agreed on.
//!
//! Labels pass three steps: [`bound`] where they are read, [`remove_inherited`] in the source, and [`LabelFilter`] before the spool.
//! Each adds what it drops to the event's count of labels that are left out.

use crate::gap;
use e2l_ledger::attributes::{LABELS_FROM, LABELS_LEFT_OUT};
use e2l_ledger::event::labels::{
    MAX_KEY, MAX_VALUE, PLACEMENT, RESERVED, STACK, SWARM_SERVICE, SWARM_TASK_ID, is_agreed,
    is_always_recorded,
};
use e2l_ledger::event::{Event, EventKind};
use e2l_ledger::proof::Anchor;
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet};

/// Labels by key, or an event's attributes by name.
pub type Labels = BTreeMap<String, String>;

/// Most labels of an event that waits in memory.
const MOST_READ: usize = 1000;
/// Labels that only a prefix covers are recorded until an event has so many attributes. Each costs the contract a write.
const MOST_RECORDED: usize = 48;
/// Bytes of an event that are kept free for its ids, times and facts, and for attributes that the collector adds later.
const RESERVE: usize = 1536;
/// Bytes of the two length prefixes in an attribute's encoding.
const AROUND: usize = 8;
/// Suffix of a truncated value.
const ELLIPSIS: &str = "…";
/// Compose gives each container this label, and no image that it builds.
const CONFIG_HASH: &str = "com.docker.compose.config-hash";

/// The label keys and prefixes that parsers must keep: those of every agreed list that this process has seen,
/// and those of its selector.
static WANTED: RwLock<BTreeSet<String>> = RwLock::new(BTreeSet::new());

/// Makes parsers keep these labels from now on, however many others a container has.
pub fn want(entries: impl IntoIterator<Item = String>) {
    WANTED.write().extend(entries);
}

/// Whether a parser must keep an attribute.
pub fn is_wanted(name: &str) -> bool {
    is_always_recorded(name) || name == CONFIG_HASH || is_agreed(&*WANTED.read(), name)
}

/// Bounds the memory of labels that were just read, and returns how many it has dropped. Long values are cut. A label that would pass
/// for an attribute of the collector's own is dropped.
pub fn bound(labels: &mut Labels) -> u64 {
    let count = labels.len();
    labels.retain(|name, _| name.len() <= MAX_KEY && !name.starts_with(RESERVED));
    if labels.len() > MOST_READ {
        let mut wanted = Vec::from_iter(
            std::mem::take(labels)
                .into_iter()
                .filter(|(name, _)| is_wanted(name)),
        );
        wanted.sort_by_cached_key(|(name, _)| rank(name, &WANTED.read()));
        labels.extend(wanted.into_iter().take(MOST_READ));
    }
    for value in labels.values_mut().filter(|value| value.len() > MAX_VALUE) {
        *value = [
            &value[..value.floor_char_boundary(MAX_VALUE - ELLIPSIS.len())],
            ELLIPSIS,
        ]
        .concat();
    }
    (count - labels.len()) as u64
}

/// Adds `count` to the attribute that says how many labels were left out.
pub fn count_left_out(attributes: &mut Labels, count: u64) {
    if count > 0 {
        let before = attributes.get(LABELS_LEFT_OUT).and_then(|text| text.parse().ok());
        attributes.insert(
            LABELS_LEFT_OUT.to_owned(),
            count.saturating_add(before.unwrap_or(0)).to_string(),
        );
    }
}

/// Drops the labels that a container only has because its image has them: whoever builds an image must not decide who pays.
///
/// An orchestrator's labels stay if that orchestrator has created the container, even where the image has the same.
pub fn remove_inherited(attributes: &mut Labels, of_image: &Labels) {
    let is_own = |name: &str| {
        attributes
            .get(name)
            .is_some_and(|value| of_image.get(name) != Some(value))
    };
    let (is_of_compose, is_task) = (is_own(CONFIG_HASH), is_own(SWARM_TASK_ID));
    // Swarm sets its own labels on every task, and the stack's only within a stack.
    let names = attributes.get(STACK).zip(attributes.get(SWARM_SERVICE));
    let is_of_stack =
        is_task && names.is_some_and(|(stack, service)| service.starts_with(&format!("{stack}_")));
    let count = attributes.len();
    attributes.retain(|name, value| {
        of_image.get(name) != Some(value)
            || matches!(name.as_str(), "name" | "image")
            || is_of_compose && name.starts_with("com.docker.compose.")
            || is_task && name.starts_with("com.docker.swarm.")
            || is_of_stack && name == STACK
    });
    let removed = count - attributes.len();
    count_left_out(attributes, removed as u64);
}

/// The priority of an attribute when an event has no room for all. Earlier variants are kept first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Essential,
    AgreedKey,
    AlwaysRecorded,
    Other,
}

fn rank(name: &str, agreed: &BTreeSet<String>) -> Rank {
    match name {
        _ if matches!(name, "name" | "image") || PLACEMENT.contains(&name) || name.starts_with(RESERVED) => {
            Rank::Essential
        }
        _ if agreed.contains(name) => Rank::AgreedKey,
        _ if is_always_recorded(name) => Rank::AlwaysRecorded,
        _ => Rank::Other,
    }
}

/// Filters labels by the list that the actors have agreed on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LabelFilter {
    agreed: BTreeSet<String>,
    /// The height from which this list is in force; 0 for that of the genesis.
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

    /// Drops the labels of a container's event that are not to be recorded, and those that an event of `event_bytes` has no room for.
    pub fn apply(&self, event: &mut Event, event_bytes: usize) {
        if event.kind != EventKind::Container {
            return;
        }
        let mut all = Vec::from_iter(std::mem::take(&mut event.attributes));
        let (count, mut room) = (all.len(), event_bytes.saturating_sub(RESERVE));
        all.retain(|(name, _)| is_always_recorded(name) || is_agreed(&self.agreed, name));
        all.sort_by_cached_key(|(name, value)| (rank(name, &self.agreed), value.len()));
        for (name, value) in all {
            let size = AROUND + name.len() + value.len();
            let is_surplus =
                event.attributes.len() >= MOST_RECORDED && rank(&name, &self.agreed) == Rank::Other;
            if size <= room && !is_surplus {
                room -= size;
                event.attributes.insert(name, value);
            }
        }
        let left_out = count - event.attributes.len();
        count_left_out(&mut event.attributes, left_out as u64);
    }

    /// Adds to a container's event the height from which this list of labels is in force.
    pub fn mark(&self, event: &mut Event) {
        if self.from > 0 && event.kind == EventKind::Container {
            event
                .attributes
                .insert(LABELS_FROM.to_owned(), self.from.to_string());
        }
    }

    /// Makes an event fit into `event_bytes`. If fewer labels do not help, it becomes a gap.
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
    use crate::statement::statement;
    use e2l_ledger::event::labels::{COMPOSE_PROJECT, COMPOSE_SERVICE};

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
            ..statement(&"c".repeat(64), "start", attributes, 1)
        };
        filter.apply(&mut event, event_bytes);
        event
    }

    /// The keys that stay of a container's labels.
    fn own(container: &[(&str, &str)], image: &[(&str, &str)]) -> Vec<String> {
        let mut attributes = labels(&[image, container].concat());
        remove_inherited(&mut attributes, &labels(image));
        attributes
            .into_keys()
            .filter(|name| name != LABELS_LEFT_OUT)
            .collect()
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

    #[test]
    fn a_label_that_equals_the_images_is_dropped() {
        let image = [("customer", "victim"), ("name", "web"), ("team", "a")];
        assert_eq!(own(&[("team", "b")], &image), ["name", "team"]);
    }

    #[test]
    fn composes_labels_stay_only_on_a_container_of_compose() {
        let built = [(COMPOSE_PROJECT, "shop"), (COMPOSE_SERVICE, "db")];
        assert!(own(&[], &built).is_empty());
        assert_eq!(
            own(&[(CONFIG_HASH, "1")], &built),
            [CONFIG_HASH, COMPOSE_PROJECT, COMPOSE_SERVICE]
        );
        assert!(
            own(&[], &[built[0], (CONFIG_HASH, "1")]).is_empty(),
            "`docker commit` keeps the hash"
        );
    }

    #[test]
    fn an_image_neither_puts_a_task_into_a_stack_nor_takes_it_out() {
        let (image, task) = (
            [(STACK, "beta"), (SWARM_SERVICE, "beta_web")],
            (SWARM_TASK_ID, "t1"),
        );
        assert_eq!(own(&[task], &image), [STACK, SWARM_SERVICE, SWARM_TASK_ID]);
        assert_eq!(
            own(&[task, (SWARM_SERVICE, "web")], &image),
            [SWARM_SERVICE, SWARM_TASK_ID]
        );
        assert!(own(&[], &[image[0], image[1], task]).is_empty());
    }
}
