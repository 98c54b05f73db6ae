//! Which of a container's labels are recorded. Every actor reads the ledger, and nothing can be erased. So
//! only two kinds are recorded: labels that say where a container belongs, and labels that the actors have
//! agreed on.
//!
//! Labels pass three filters: [`bound`] where they are read, [`inheritance`](super::inheritance) in the source, and
//! [`LabelFilter`](super::LabelFilter) before the spool. Each filter adds the number that it drops to the
//! event's count of omitted labels.

use e2l_ledger::attributes::LABELS_LEFT_OUT;
use e2l_ledger::event::labels::{MAX_KEY, MAX_VALUE, PLACEMENT, RESERVED, is_agreed, is_always_recorded};
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet};

/// Labels by key, or an event's attributes by name.
pub type Labels = BTreeMap<String, String>;

/// Most labels of an event that waits in memory.
const MOST_READ: usize = 1000;
/// Suffix of a truncated value.
const ELLIPSIS: &str = "…";
/// Compose's label with the hash of a service's settings, its labels among them.
pub(super) const CONFIG_HASH: &str = "com.docker.compose.config-hash";
/// Compose's label with the id of the container's image, which that image cannot have.
pub(super) const COMPOSE_IMAGE: &str = "com.docker.compose.image";
/// nerdctl's label with a container's name.
pub const NERDCTL_NAME: &str = "nerdctl/name";

/// The label keys and prefixes that parsers must keep: those in any list of recorded labels that this process
/// has seen, and those that the collector's selector tests.
static WANTED: RwLock<BTreeSet<String>> = RwLock::new(BTreeSet::new());

/// Makes parsers keep these labels from now on, even if a container has too many labels to keep all.
pub fn want(entries: impl IntoIterator<Item = String>) {
    WANTED.write().extend(entries);
}

/// Returns whether a parser must keep an attribute.
pub fn is_wanted(name: &str) -> bool {
    is_always_recorded(name) || [CONFIG_HASH, COMPOSE_IMAGE, NERDCTL_NAME].contains(&name) || is_chosen(name)
}

/// Returns whether the actors have agreed on a label, or the collector's selector tests it.
pub(super) fn is_chosen(name: &str) -> bool {
    is_agreed(&*WANTED.read(), name)
}

/// Limits the memory that freshly read labels take, and returns how many labels were dropped. Long values are
/// truncated. A label whose key has the prefix reserved for the collector's own attributes is dropped.
pub fn bound(labels: &mut Labels) -> u64 {
    let count = labels.len();
    labels.retain(|name, _| name.len() <= MAX_KEY && !name.starts_with(RESERVED));
    if labels.len() > MOST_READ {
        let mut wanted = Vec::from_iter(
            std::mem::take(labels)
                .into_iter()
                .filter(|(name, _)| is_wanted(name)),
        );
        wanted.sort_by_cached_key(|(name, _)| wanted_rank(name));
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

/// Returns a label's priority by the keys that parsers keep.
pub(super) fn wanted_rank(name: &str) -> Rank {
    rank(name, &WANTED.read())
}

/// The priority of an attribute when an event has no room for all. Earlier variants are kept first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Essential,
    AgreedKey,
    AlwaysRecorded,
    Other,
}

/// Returns an attribute's priority. `agreed` has the label keys and prefixes that the actors have agreed on.
pub(super) fn rank(name: &str, agreed: &BTreeSet<String>) -> Rank {
    match name {
        _ if matches!(name, "name" | "image") || PLACEMENT.contains(&name) || name.starts_with(RESERVED) => {
            Rank::Essential
        }
        _ if agreed.contains(name) => Rank::AgreedKey,
        _ if is_always_recorded(name) => Rank::AlwaysRecorded,
        _ => Rank::Other,
    }
}
